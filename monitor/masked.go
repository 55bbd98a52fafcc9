package monitor

import (
	"context"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/admin/mask"
)

// masked is the instance as a handler without [Options.States] sees it, so that no route can forget
// to mask. It does not embed the instance: a new method must not pass unmasked.
type masked struct{ in instance }

func (m masked) Status() sheaf.Status { return mask.Status(m.in.Status()) }

func (m masked) Overview(ctx context.Context) sheaf.Overview {
	return mask.Overview(m.in.Overview(ctx))
}

func (m masked) Err() error { return mask.Error(m.in.Err()) }
