package entity

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// A method may put a [Timer] or the id of a call into a step. Both come from a counter that also
// numbers the steps and the queue, and so has moved on by the next run. The holder therefore keeps
// what its last run has drawn, and the next run gets the same for the same timer or call.

// reservation is what a run has drawn for one timer or call.
type reservation struct {
	sort  uint64 // digest of the receiver and the type; a call has no receiver
	body  uint64 // digest of the fields
	timer Timer  // as the program has got it
	call  string
}

// unstaged is a timer or a call that a turn has added and then cancelled. A step may still have its number.
type unstaged struct {
	staged
	index int // among the added ones, when it was cancelled
}

func (t *Turn) unstage(i int) {
	t.unstaged = append(t.unstaged, unstaged{t.added[i], i})
	t.added = slices.Delete(t.added, i, i+1)
}

// reservations returns those of the timers and calls that the run has staged, in that order.
func (t *Turn) reservations() (all []reservation) {
	added := slices.Clone(t.added)
	for _, x := range slices.Backward(t.unstaged) {
		added = slices.Insert(added, min(x.index, len(added)), x.staged)
	}

	// The next run finds what the draft has without drawing it, and would give its number to a new one.
	if inherited := t.draft.inheritedIDs(); inherited != nil {
		added = slices.DeleteFunc(added, func(x staged) bool { return inherited[x.ID()] })
	}
	for i := range added {
		if x := &added[i]; x.IsTimer() || x.IsOpenCall() {
			r := reservation{sort: steps.Target(x.To(), x.Name()), body: xxh3.Hash(codec.WithoutZones(x.Body()))}
			r.call = x.CallID()
			if x.IsTimer() {
				r.timer = t.timerWith(timerOf(&x.Item))
			}
			all = append(all, r)
		}
	}
	return all
}

// reclaim returns what the run before has drawn for a timer or a call; zero if nothing. After a
// migration the fields have other bytes, so failing those, the first of the sort will do.
func (t *Turn) reclaim(to string, e *encoded) reservation {
	if len(t.reserved) == 0 {
		return reservation{}
	}
	left, sort, body := t.reserved, steps.Target(to, e.name), xxh3.Hash(codec.WithoutZones(e.body))
	i := slices.IndexFunc(left, func(r reservation) bool { return r.sort == sort && r.body == body })
	if i < 0 {
		i = slices.IndexFunc(left, func(r reservation) bool { return r.sort == sort })
	}
	if i < 0 {
		return reservation{}
	}
	found := left[i]
	t.reserved = slices.Delete(left, i, i+1)
	return found
}

// encodeReservations writes the fields of each in their order: numbers as varints, and the text after
// its length.
func encodeReservations(all []reservation) string {
	var data []byte
	for _, r := range all {
		for _, n := range [...]uint64{r.sort, r.body, uint64(r.timer)} {
			data = binary.AppendUvarint(data, n)
		}
		data = varint.AppendText(data, r.call)
	}
	return string(data)
}

func parseReservations(encoded string) (all []reservation) {
	for r := varint.NewReader([]byte(encoded)); r.Len() > 0 && !r.Failed(); {
		all = append(all, reservation{r.Uint(), r.Uint(), Timer(r.Uint()), string(r.Text())})
	}
	return all
}
