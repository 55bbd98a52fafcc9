package actors

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestConfigPassesEveryFieldOn: package sheaf does not use a Config, so no other test would miss one.
func TestConfigPassesEveryFieldOn(t *testing.T) {
	cfg := counting(t)
	cfg.Near, cfg.Cluster, cfg.EventTime = true, &ClusterConfig{}, &protocol.EventTime{}
	cfg.Outlets, cfg.Errors = []merger.Outlet{{}}, []error{ErrClosed}
	cfg.TurnTimeout, cfg.History, cfg.PinEvery = 11, 12, 13
	cfg.Backlog, cfg.BacklogBytes, cfg.FeedHistory, cfg.PinsKept, cfg.Program.AppVersion = 14, 15, 16, 17, 18

	passed := reflect.ValueOf(cfg.untyped())
	for field, want := range reflect.ValueOf(cfg).Fields() {
		if slices.Contains([]string{"App", "Migrate", "Events", "DeadLetter"}, field.Name) {
			continue // they have the app's types
		}
		if got := passed.FieldByName(field.Name); want.IsZero() || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s is %v, want %v, and not zero", field.Name, got, want)
		}
	}
}

func TestStartedInstanceCountsAndReads(t *testing.T) {
	ctx, cfg := t.Context(), counting(t)
	ledger, newest, err := backend.OpenLedger(ctx, cfg.Store, cfg.Identity)
	check(t, err)
	cfg.Identity = newest.Identity
	in, err := Start(ctx, cfg, ledger, newest)
	check(t, err)
	defer in.Abort(ErrClosed)

	plain, err := in.Producer(ctx, "plain")
	check(t, err)
	_, err = plain.SendBatch(ctx, []string{"a", "b"})
	check(t, err)
	resumable, err := in.Resumable(ctx, "resumable")
	check(t, err)
	check(t, resumable.Send(ctx, 7, "a"))
	if n, _, err := in.Get(ctx, "a"); n != 2 || err != nil {
		t.Errorf("the live count of a is %d, with %v, want 2", n, err)
	}

	check(t, in.Flush(ctx))
	n, _, epoch, err := in.GetSealed(ctx, "b")
	if n != 1 || err != nil || resumable.Sealed() != 7 {
		t.Errorf("the sealed count of b is %d, with %v, at position %d, want 1 at 7", n, err, resumable.Sealed())
	}
	got := map[string]int{}
	check(t, in.ScanAt(ctx, epoch, func(word string, n int) bool { got[word] = n; return true }))
	if want := map[string]int{"a": 2, "b": 1}; !maps.Equal(got, want) {
		t.Errorf("epoch %d has %v, want %v", epoch, got, want)
	}

	// Its events are a source too.
	reader, err := resumable.Open(ctx, 7)
	check(t, err)
	check(t, errors.Join(reader.Close(), in.Close(ctx), ledger.Close(ctx)))
}

// counting returns the config of an app that counts words, on a store in memory.
func counting(t *testing.T) Config[string, string, int] {
	store, err := backend.InProcess().Open(t.Context())
	check(t, err)
	t.Cleanup(func() { check(t, store.Close()) })
	return Config[string, string, int]{
		App: vnode.App[string, string, int]{
			Keys: vnode.NewKeyOps[string](), State: vnode.CBOR[int](),
			KeyOf:  func(word string) string { return word },
			Update: func(_ *vnode.Turn, n *int, _ string) error { *n++; return nil },
		},
		Identity: backend.Identity{App: "words", Cluster: "test", Capacity: 4, KeyCodec: "string", StateCodec: "cbor"},
		Store:    store.Objects(), Requests: store.Requests, Instance: "a",
		Tries: 3, Epoch: time.Second, Timeout: time.Minute, Retain: 64,
		Limits: Limits{InFlight: 1 << 20, History: 1 << 20, Producers: 8, Sources: 8},
		Log:    zap.NewNop(), Timeline: NewTimeline(zap.NewNop()),
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
