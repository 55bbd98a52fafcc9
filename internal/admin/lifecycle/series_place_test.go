package lifecycle

import (
	"context"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

func TestLocationThatIsMarkedMeanwhileIsNotRefused(t *testing.T) {
	uses := map[string]func(context.Context, backend.Objects) error{
		"mark": func(ctx context.Context, archive backend.Objects) error { return MarkSeries(ctx, archive, false) },
		"read": func(ctx context.Context, archive backend.Objects) error {
			_, err := NewestOfSeries(ctx, archive)
			return err
		},
	}
	for name, use := range uses {
		t.Run(name, func(t *testing.T) {
			archive := backendtest.Open(t, backend.Config{}).Objects()
			slow := backendtest.NewFaults(archive, 1)
			listing := slow.Add(backendtest.Rule{Op: backendtest.List, Times: 1, Hold: true})
			done := make(chan error)
			go func() { done <- use(t.Context(), slow) }()

			<-listing.Arrived() // it has missed the notice
			if err := MarkSeries(t.Context(), archive, false); err != nil {
				t.Error(err)
			}
			listing.Release()
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}
