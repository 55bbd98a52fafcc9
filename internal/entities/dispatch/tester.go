package dispatch

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
)

// forTester describes an attempt that begins now.
func (s *environment) forTester(ctx context.Context, typeName string, a Attempt) extension.Attempt {
	id := a.Call.String()
	x := extension.Attempt{Type: typeName, CallID: id, Number: a.Number}
	if after := s.Types[typeName].GiveUpAfter; after > 0 {
		x.GivesUpBy = time.Now().Add(after)
	}
	if stop := time.UnixMilli(a.StopAt); a.StopAt != 0 && (x.GivesUpBy.IsZero() || stop.Before(x.GivesUpBy)) {
		x.GivesUpBy = stop
	}
	x.Compensates = func() bool {
		all, _ := s.Requests(ctx, a.Key, false) // a call that cannot be read is not disturbed
		r, typ := all[id], s.Types[typeName]
		return r == nil || r.Compensates || typ.OfSaga && typ.Insists(r.Body)
	}
	return x
}
