package systemtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// TestSinkMayBeSeveralEpochsAhead: the process ended after its sink had stored the messages of several epochs, and before a record said so.
func TestSinkMayBeSeveralEpochsAhead(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, _ *store) {
		sink := &memory{}
		app := alertsApp(sheaf.NewOutput[string]("alerts"), sink)
		cfg := sheaf.Config{State: backend.Local(t.TempDir()), Epoch: 5 * time.Millisecond}
		in, pay := openAlerts(t, cfg, app)
		if err := pay(200); err != nil {
			t.Fatal(err)
		}
		sink.want(t, "a 200")
		sink.failWith(errors.New("no answer"))
		if err := errors.Join(pay(200), pay(200), pay(200)); err != nil {
			t.Fatal(err)
		}
		stored := in.Status().Epoch
		end(in)
		sink.last.Epoch, sink.fail = stored, nil
		_, pay = openAlerts(t, cfg, app)
		if err := pay(200); err != nil {
			t.Fatal(err)
		}
		sink.want(t, "a 200", "a 1000")
	})
}

// end ends an instance at once.
func end(in interface{ Close(context.Context) error }) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended)
}
