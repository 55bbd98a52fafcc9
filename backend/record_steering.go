package backend

import (
	"github.com/sheaf-go/sheaf/backend/recordpb"
	"github.com/sheaf-go/sheaf/internal/base/steer"
)

// steering is what an operator has decided about the calls of entities. It needs format 6.
type steering = steer.Slot //nolint:unused // steer.Of reaches it

func packSteering(s *steer.Steering) *recordpb.Steering {
	if s.IsZero() {
		return nil
	}
	return &recordpb.Steering{Pauses: each(s.Pauses, packPause), Orders: each(s.Orders, packOrder)}
}

func packPause(p steer.Pause) *recordpb.Pause {
	return &recordpb.Pause{Type: p.Type, Why: p.Why, SafeOnly: p.SafeOnly}
}

func packOrder(o steer.Order) *recordpb.Order {
	return &recordpb.Order{Id: o.ID, Key: []byte(o.Key), Item: o.Item, Failure: []byte(o.Failure)}
}

func unpackSteering(m *recordpb.Steering) steer.Steering {
	return steer.Steering{Pauses: each(m.GetPauses(), unpackPause), Orders: each(m.GetOrders(), unpackOrder)}
}

func unpackPause(m *recordpb.Pause) steer.Pause {
	return steer.Pause{Type: m.GetType(), Why: m.GetWhy(), SafeOnly: m.GetSafeOnly()}
}

func unpackOrder(m *recordpb.Order) steer.Order {
	return steer.Order{ID: m.GetId(), Key: string(m.GetKey()), Item: m.GetItem(), Failure: string(m.GetFailure())}
}
