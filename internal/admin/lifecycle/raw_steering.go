package lifecycle

import "github.com/sheaf-go/sheaf/internal/record/steer"

// rawSteering is the steering in a raw export. An older release refuses an export that has one.
type rawSteering struct {
	Pauses []rawPause `json:"pauses,omitempty"`
	Orders []rawOrder `json:"orders,omitempty"`

	Generations steer.Generations `json:"generations,omitzero"`
	Holds       bool              `json:"holds,omitempty"`
	Waiters     bool              `json:"waiters,omitempty"`
}

type rawPause struct {
	Type     string `json:"type"`
	Why      string `json:"why"`
	SafeOnly bool   `json:"safe_only,omitempty"` // only in old exports; ignored
}

type rawOrder struct {
	ID      string `json:"id"`
	Key     []byte `json:"key"`
	Item    string `json:"item"`
	Failure []byte `json:"failure,omitempty"`
	Verb    string `json:"verb,omitempty"`
}

func rawSteeringOf(s *steer.Steering) (raw rawSteering) {
	for _, p := range s.Pauses {
		raw.Pauses = append(raw.Pauses, rawPause{Type: p.Type, Why: p.Why})
	}
	for _, o := range s.Orders {
		raw.Orders = append(raw.Orders, rawOrder{o.ID, []byte(o.Key), o.Item, []byte(o.Failure), o.Verb})
	}
	raw.Generations = s.Generations
	raw.Holds = s.Holds
	raw.Waiters = s.Waiters
	return raw
}

func (raw rawSteering) steering() (s steer.Steering) {
	for _, p := range raw.Pauses {
		s.Pauses = append(s.Pauses, steer.Pause{Type: p.Type, Why: p.Why})
	}
	for _, o := range raw.Orders {
		s.Orders = append(s.Orders, steer.Order{
			ID: o.ID, Key: string(o.Key), Item: o.Item, Failure: string(o.Failure), Verb: o.Verb,
		})
	}
	s.Generations = raw.Generations
	s.Holds = raw.Holds
	s.Waiters = raw.Waiters
	return s
}
