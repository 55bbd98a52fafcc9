//go:build slow

package early_test

import "testing"

// sighting is something that has left the shop.
type sighting struct {
	Kind     kind
	Key      string `json:",omitzero"`
	Step     int    `json:",omitzero"`
	ID       string `json:",omitzero"`
	Value    int    `json:",omitzero"` // the request of a call, or the result of an entity
	Requests []int  `json:",omitzero"` // of its calls, as the store has them
	Entry    entry  `json:",omitzero"`
	Text     string `json:",omitzero"`
}

type kind string

const (
	called   kind = "calls"
	repeated kind = "repeated calls"
	awaited  kind = "awaited results"
	stored   kind = "stored entities"
	booked   kind = "entries"
	paid     kind = "transfers"
	audited  kind = "audited epochs"
	hung     kind = "hung turns"
	wrong    kind = "faults"
)

// outside remembers what it has seen through all crashes of the shop.
type outside struct {
	t        *testing.T
	round    int // counts the processes
	entities map[string]*seen
	debited  map[credit]bool
	counts   map[kind]int
}

// seen is what the outside knows of one entity.
type seen struct {
	calls  [3]sighting
	rounds [3]int
	step   int
	result *int
}

func newOutside(t *testing.T) *outside {
	return &outside{t: t, entities: map[string]*seen{}, debited: map[credit]bool{}, counts: map[kind]int{}}
}

func (o *outside) check(holds bool, otherwise string, x sighting) {
	if !holds && !o.t.Failed() {
		o.t.Errorf("WRONG in round %d: %s: %+v", o.round, otherwise, x)
	}
}

func (o *outside) see(x sighting) {
	o.counts[x.Kind]++
	if x.Key != "" && o.entities[x.Key] == nil {
		o.entities[x.Key] = new(seen)
	}
	switch s := o.entities[x.Key]; x.Kind {
	case called:
		o.seeCall(s, x)
	case awaited:
		s.result = &x.Value
	case stored:
		o.check(s.result == nil || *s.result == x.Value, "a turn is forgotten: Await has shown another result", x)
		for i, request := range x.Requests {
			o.check(s.calls[i].Value == request, "a turn is forgotten: its call had another request", x)
		}
		delete(o.entities, x.Key)
	case booked:
		o.check(!x.Entry.Received || o.debited[x.Entry.Credit], "the sink has an effect before its cause", x)
		o.debited[x.Entry.Credit] = true
	default:
		o.check(x.Kind != wrong, x.Text, x)
	}
}

func (o *outside) seeCall(s *seen, x sighting) {
	if first := s.calls[x.Step]; first.ID != "" {
		o.counts[repeated]++
		o.check(first.ID == x.ID && first.Value == x.Value, "a turn is forgotten: its call comes with another id", x)
		o.check(s.rounds[x.Step] != o.round, "a call is repeated without a crash", x)
	}
	o.check(s.result == nil && x.Step >= s.step, "a call is made after its outcome", x)
	s.calls[x.Step] = x
	s.rounds[x.Step] = o.round
	s.step = x.Step
}
