package sheaftest

import (
	"context"
	"math"
	"sync"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/dispatch"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// CallContext returns the context of a first attempt, for a test that calls the function of a call
// directly. Each [entity.Report] gives this entity a turn at once, as [Entity.Run] does, and a refusal
// ends the context. [entity.InstanceOf] returns the instance, which may be nil if the function needs none.
func (e *Entity[S]) CallContext(instance sheaf.Asked[entity.Event]) context.Context {
	scope := &dispatch.Scope{Instance: instance}
	scope.Attempt = dispatch.Attempt{Key: e.key, Number: 1, Timeout: math.MaxInt64}
	ctx, cancel := scope.Context(e.t.Context())
	e.t.Cleanup(cancel)

	var turns sync.Mutex // the function may report from several goroutines
	scope.Rehearse = func(method any) error {
		turns.Lock()
		defer turns.Unlock()
		err := ctx.Err()
		if err == nil {
			_, err = e.run(inside.Cue{NoSteps: true}, method.(func(*entity.Turn, *S) error), "")
		}
		if err != nil {
			return scope.Reports.Fail(entity.Final(err))
		}
		return nil
	}
	return ctx
}
