package work

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// listOfAllPlaces is one of format 10.
func listOfAllPlaces() []pending.Stored {
	head := (&pending.Head{Number: 7}).Append(nil)
	schedule := (&pending.Head{Repeat: "x"}).Append(nil)
	review := waiters.Review{Deadline: 90, Release: 3}
	command := func(at int64, from, fault string) pending.Stored {
		return pending.Stored{
			At: at, Name: "add", Body: []byte{1}, To: ownKey, Since: 5, From: from, Fault: fault, Head: head,
		}
	}
	return []pending.Stored{
		command(AtOnce, pending.Waiter, ""),
		command(AtOnce, "Box/b", ""),
		{At: 50, Name: "ring", To: "Box/c", Timer: 2},
		command(50, pending.InQueue, ""),
		{At: 50, Name: "ring", Body: []byte{}, To: ownKey, Timer: 1},
		{At: 60, Name: "tick", To: ownKey, Timer: 3, From: pending.SchedulePrefix + "daily", Head: schedule},
		command(70, pending.Holder, ""),
		{At: 80, Name: "add", To: ownKey, From: "@desk", Fault: "a bug", Repeats: 4, Head: head},
		command(80, pending.Waiter, "a bug"),
		{At: 90, Name: pending.ReviewName, Body: review.Encode(), To: ownKey, From: pending.Review},
		command(firstResting+4, pending.Waiter, ""),
		command(firstResting+9, pending.Waiter, ""),
		command(Never, pending.EndedStep, ""),
		{At: Never, Name: "pay", Call: "id", Since: 5},
		command(Never, pending.RunningStep, ""),
		command(afterThat, "Box/b", ""),
		command(afterThat, "@desk", ""),
	}
}

func pendingOf(t testing.TB, list []pending.Stored) (p Pending) {
	t.Helper()
	data, err := cbor.Marshal(list)
	must(t, err)
	must(t, p.UnmarshalCBOR(data))
	return p
}

// workOfAllPlaces also has a summary for each shelf.
func workOfAllPlaces(t testing.TB) *Work {
	w := Of(pendingOf(t, listOfAllPlaces()))
	w.timers.rows = &summary{Amount: Amount{3, 40}, first: Due{55, -9}}
	w.resting.rows = &summary{Amount: Amount{1, 1}, first: Due{Order: 12}}
	w.behind.rows = &summary{Amount: Amount{5, 60}, timers: 1, inputs: inputs{{"", Amount{1, 2}}, {"@desk", Amount{3, 4}}}}
	w.halted = []string{"Box/d", "Box/e"}
	(&Desk{Work: w}).Add(NewPresence(77, ownKey, "visit", []byte{0xa0}, "host-1.5", 1000))
	return w
}

func TestListIsConvertedWithoutLoss(t *testing.T) {
	t.Parallel()
	list := listOfAllPlaces()
	w := Of(pendingOf(t, list))
	for p := Timers; p <= Behind; p++ { // no list has had presences
		want(t, fmt.Sprint(p, " is used"), len(w.In(p)) > 0 || p == Review && w.HasReview(), true)
	}
	must(t, (&Desk{Work: w}).Check())
	wantList(t, "the list", List(ownKey, Pending{w}), list)
}

func TestListStaysAListUntilATurn(t *testing.T) {
	t.Parallel()
	list := listOfAllPlaces()
	asJSON, err := json.Marshal(list)
	must(t, err)
	var p Pending
	must(t, json.Unmarshal(asJSON, &p))
	want(t, "the length, without the review", p.Len(), len(list)-1)
	must(t, Rewrite(p, func(*Item) error { return nil }))

	again, err := json.Marshal(p)
	must(t, err)
	want(t, "the JSON", string(again), string(asJSON))
	want(t, "it equals the list from CBOR", p.Equal(pendingOf(t, list)), true)

	Open(ownKey, &p, Storage{})
	_, isFlat := p.AppendFlat(nil)
	want(t, "it is flat", isFlat, true)
	wantList(t, "the list", List(ownKey, p), list)
}

func TestListWithoutSendersGetsALine(t *testing.T) {
	t.Parallel()
	p := pendingOf(t, []pending.Stored{
		{At: 30, Name: "timer", To: ownKey, Timer: 1},
		{At: 20, Name: "first", To: ownKey, Repeats: 1},
		{At: 5, Name: "call", Call: "id"},
		{At: 10, Name: "second", To: ownKey},
		{At: 40, Name: "sent", To: "Box/b", Timer: 2, Repeats: 3},
	})
	lastNumber := uint64(2)
	Upgrade(p, ownKey, "@sent", &lastNumber)

	var got []string
	for x := range Of(p).All() {
		got = append(got, fmt.Sprint(x.place, " ", x.name, " ", x.ID()))
	}
	want(t, "the items", fmt.Sprint(got), "[timers sent 2 timers timer 1 ready first 3 calls call id behind second 4]")
	must(t, (&Desk{Work: Of(p)}).Check())
}

func TestWorkOutlastsEachCodec(t *testing.T) {
	t.Parallel()
	type state struct{ Pending Pending }
	own := codec.New[state]()
	for name, copyTo := range map[string]func(from, to *state) error{
		"own": func(from, to *state) error {
			data, err := own.Append(nil, from)
			must(t, err)
			defer clear(data) // no item may share it
			return own.Decode(data, to)
		},
		"own to CBOR": func(from, to *state) error {
			data, err := own.Append(nil, from)
			must(t, err)
			return cbor.Unmarshal(data, to)
		},
		"CBOR to own": func(from, to *state) error {
			data, err := cbor.Marshal(from)
			must(t, err)
			return own.Decode(data, to)
		},
		"JSON": func(from, to *state) error {
			data, err := json.Marshal(from)
			must(t, err)
			return json.Unmarshal(data, to)
		},
		"gob": func(from, to *state) error {
			var data bytes.Buffer
			must(t, gob.NewEncoder(&data).Encode(from))
			return gob.NewDecoder(&data).Decode(to)
		},
	} {
		var empty, copied state
		must(t, copyTo(&state{}, &empty))
		want(t, name+": nothing is pending", empty.Pending.IsZero(), true)

		w := workOfAllPlaces(t)
		must(t, copyTo(&state{Pending{w}}, &copied))
		want(t, name, dump(copied.Pending.work), dump(w))
	}
}

// dump shows all that is stored, without the help of the codec.
func dump(w *Work) string {
	text := fmt.Sprintf("%+v", []any{w.orders, w.queued, w.review, w.reviewDue, w.halted})
	for x := range w.All() {
		text += fmt.Sprintf("\n%+v %t", *x, x.body == nil)
	}
	for _, p := range shelves() {
		text += fmt.Sprintf("\n%+v", w.shelfOf(p).rows)
	}
	return text
}

// Whatever is accepted can be read, and is stored again as it was understood.
func FuzzDecode(f *testing.F) {
	whole := workOfAllPlaces(f).append(nil)
	for n := 0; n < len(whole); n += 16 {
		f.Add(whole[:n])
	}
	f.Add(whole)
	f.Add(new(timerOf(1, 10)).encodeRow())
	f.Add([]byte{0, byte(Timers), 0xff, 0xff, 0xff, 0xff, 0x0f})

	f.Fuzz(func(t *testing.T, data []byte) {
		if x, err := decodeRow(data); err == nil {
			x.aliases()
			again, err := decodeRow(x.encodeRow())
			must(t, err)
			want(t, "the row", string(again.encodeRow()), string(x.encodeRow()))
		}

		w, err := decode(data)
		if err != nil {
			return
		}
		List(ownKey, Pending{w})
		w.Inputs()
		w.First()
		again, err := decode(w.append(nil))
		must(t, err)
		want(t, "the work", string(again.append(nil)), string(w.append(nil)))
		want(t, "the shared part is unused", dump(&Work{waiting: noWaiting}), dump(&Work{waiting: new(waiting)}))
	})
}
