//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
)

const keysPerOrigin = 5

// event is an event of an [origin].
type event struct {
	Key     string
	Also    string // another key, or the same, or none
	N       uint64 // position in its origin, from 1
	Deletes bool   // the event deletes its keys
	Refused bool   // the update returns an error; in a source, every second such record cannot be decoded
}

func (e event) appendKeys(keys []string) []string {
	if keys = append(keys, e.Key); e.Also != "" {
		keys = append(keys, e.Also)
	}
	return keys
}

// of returns the event as it looks to one of its keys.
func (e event) of(key string) event { return event{Key: key, N: e.N, Deletes: e.Deletes} }

// undecodable reports whether the reader of a source rejects the event.
func (e event) undecodable() bool { return e.Refused && e.N%2 == 0 }

var errRefused = errors.New("the event is refused")

// state is the state of a key. It shows which events were applied since the key was created, how often, and in which order.
type state struct {
	Events uint64
	Hash   uint64
	Due    int64 // time of the key's wake-up in milliseconds; 0 for none
}

// counted returns the part of a state that follows from the events alone.
func (s state) counted() state {
	s.Due = 0
	return s
}

// states is the result of an epoch: the state of every key.
type states struct{ ByKey map[string]state }

func (all *states) add(key string, s *state) {
	if all.ByKey == nil {
		all.ByKey = map[string]state{}
	}
	all.ByKey[key] = s.counted()
}

func (all *states) merge(from states) {
	for key, s := range from.ByKey {
		all.add(key, &s)
	}
}

// everything is the result that the oracle checks.
var everything = sheaf.NewResult("everything", (*states).add, (*states).merge) //nolint:gochecknoglobals // as in a program

// result is everything at one epoch.
type result struct {
	Epoch sheaf.Epoch
	Cuts  map[string]uint64
	Value states
}

func appOf(update func(*sheaf.Turn, *state, event) error, outputs ...sheaf.Outlet) sheaf.App[string, event, state] {
	return sheaf.App[string, event, state]{
		Name:   "bed",
		KeysOf: func(keys []string, e event) []string { return e.appendKeys(keys) },
		Update: func(turn *sheaf.Turn, s *state, e event) error {
			if e.Refused {
				return errRefused
			}
			return update(turn, s, e.of(sheaf.KeyOf[string](turn)))
		},
		Outputs: outputs,
	}
}

func apply(turn *sheaf.Turn, s *state, e event) error {
	if e.Deletes {
		turn.Delete()
		return nil
	}
	s.Events++
	s.Hash = mix(s.Hash, e.N)
	return nil
}

// setWakeup sets the wake-up of a key at some events.
func setWakeup(turn *sheaf.Turn, s *state, e event) {
	if e.N%3 == 0 {
		at := turn.Now().Add(time.Duration(e.N%7) * 300 * time.Millisecond)
		turn.WakeAt(at)
		s.Due = at.UnixMilli()
	}
}

func mix(a, b uint64) uint64 {
	x := (a ^ b*0x9e3779b97f4a7c15) * 0xbf58476d1ce4e5b9
	return x ^ x>>29
}

// origin is a source, a resumable producer, or one opening of a plain producer. It knows the states of its keys after each of its
// events, as a plain program would compute them.
type origin struct {
	name    string
	plain   bool                   // it is a plain producer
	length  uint64                 // number of its events; of a plain producer, those that may be applied
	taken   uint64                 // number of events for which Send has returned nil
	sealed  map[sheaf.Epoch]uint64 // events that a flush confirmed, by the newest epoch at that time; only of a plain producer
	answers []answered             // only of a plain producer
	points  map[string][]point     // states by key
	known   uint64                 // number of events in points
	readers atomic.Int32           // open readers of a source
	passing bool                   // its program may give it up before its end
	seen    map[string]uint64      // lowest position of each key in the newest checked result; only of a plain producer
}

// answered says that an event of a key was answered, and thus sealed, when an epoch was the newest.
type answered struct {
	key   string
	n     uint64
	epoch sheaf.Epoch
}

// point is the state of a key from a position on.
type point struct {
	at     uint64
	exists bool
	state  state
}

func newOrigin(name string, plain bool, length uint64) *origin {
	return &origin{
		name: name, plain: plain, length: length,
		sealed: map[sheaf.Epoch]uint64{}, points: map[string][]point{}, seen: map[string]uint64{},
	}
}

func (o *origin) key(i int) string { return fmt.Sprintf("%s/%d", o.name, i) }

// event returns the n-th event, from 1.
func (o *origin) event(n uint64) event {
	var x uint64
	for _, c := range []byte(o.name) {
		x = mix(x, uint64(c))
	}
	x = mix(x, n)
	e := event{Key: o.key(int(x % keysPerOrigin)), N: n, Deletes: x>>32%13 == 0}
	if !o.plain && x>>36%3 == 0 {
		e.Also = o.key(int(x >> 40 % keysPerOrigin))
	}
	e.Refused = !o.plain && x>>48%29 == 0
	return e
}

// compute computes the states after each of the first n events.
func (o *origin) compute(n uint64) {
	for ; o.known < n; o.known++ {
		e := o.event(o.known + 1)
		if e.Refused {
			continue
		}
		for _, key := range slices.Compact(e.appendKeys(nil)) {
			o.points[key] = append(o.points[key], after(o.points[key], e))
		}
	}
}

// after returns the state of a key after one more event.
func after(all []point, e event) point {
	next := point{at: e.N}
	if !e.Deletes {
		next.exists = true
		if len(all) > 0 {
			next.state = all[len(all)-1].state
		}
		_ = apply(nil, &next.state, e)
	}
	return next
}

// find returns the first position from low to high at which a key has a state.
func (o *origin) find(key string, s state, exists bool, low, high uint64) (uint64, bool) {
	o.compute(high)
	var before point
	for _, p := range o.points[key] {
		if p.at > low {
			if before.exists == exists && before.state == s {
				return max(before.at, low), true
			}
			if p.at > high {
				return 0, false
			}
		}
		before = p
	}
	return max(before.at, low), before.exists == exists && before.state == s
}
