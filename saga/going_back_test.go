package saga_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/saga"
)

func TestRollbackNamesTheOpenSagas(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.open(saga.Wait[Job]("approval", time.Hour))
		for _, id := range []string{"1", "2", "3"} {
			must(t, entity.Tell(t.Context(), l.in, id, start{}))
		}
		tell(l, signal{Step: "approval"})
		l.wantEnd(nil, "done")
		_, err := l.in.Pin(t.Context(), "noon")
		must(t, err)
		must(t, entity.Tell(t.Context(), l.in, "2", signal{Step: "approval"}))
		must(t, l.in.Close(t.Context()))

		store, _ := l.stored("Job/1")
		options := lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "noon"}}
		done, err := lifecycle.Rewrite(t.Context(), store, "rollback", options)
		must(t, err)
		must(t, done.Calls.Uncounted)
		want(t, "the open sagas", fmt.Sprint(done.Calls.Sagas), "{map[Job:2] [Job/2 Job/3]}")
	})
}
