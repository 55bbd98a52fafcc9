//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/remote"
)

// These tests let this release write the old store. The frozen stores and the drill have real ones.

const savepoint = "before-format-12"

// sealOne adds 1 to the tally of the key a.
func (s *store) sealOne(in *tallyInstance) {
	p := producer(s.t, in, "till")
	send(s.t, p, event{Key: "a", Add: 1})
	flush(s.t, p)
}

// beginOld leaves a store of the old format with one sealed event. The function more may add to it.
func (s *store) beginOld(more ...func(*tallyInstance)) {
	s.level = oldLevel
	in := s.open(small(), tallies())
	s.sealOne(in)
	for _, add := range more {
		add(in)
	}
	closeAll(s.t, in)
	s.level = 0
}

// wantSavepoint checks that the store has risen, and keeps that event in a record of the old format.
func (s *store) wantSavepoint() {
	s.t.Helper()
	opened := s.opened()
	kept := valueOf(opened.At(s.t.Context(), lifecycle.Moment{Pin: savepoint}))(s.t)
	if opened.Newest.Level() != layout.NewestFormat || kept.Level() != oldLevel {
		s.t.Errorf("the store has format %d, and its savepoint %d", opened.Newest.Level(), kept.Level())
	}
	wantTallies(s.t, "the savepoint", exported[int64](s.t, s.objects, kept), map[string]int64{"a": 1})
}

func (s *store) hasSavepoint() bool {
	_, has := s.opened().Newest.PinNamed(savepoint)
	return has
}

func TestRiseKeepsTheLastOldEpochForAWeek(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.beginOld()
		cfg := small()
		cfg.Retain = 2
		in := s.open(cfg, tallies())
		for range 20 {
			s.sealOne(in)
		}
		closeAll(t, in)

		// A later start does not renew it, and an idle program drops it.
		quiet(protocol.SavepointLife - time.Minute)
		in = s.open(cfg, tallies())
		quiet(30 * time.Second)
		s.wantSavepoint()
		quiet(time.Minute)
		if s.hasSavepoint() {
			t.Error("the savepoint has outlasted its week")
		}
		wantTallies(t, "the store", live(t, in), map[string]int64{"a": 21})
	})
}

func TestStoreThatThisReleaseBeganGetsNoSavepoint(t *testing.T) {
	cfg := sheaf.Config{State: backend.Local(t.TempDir())}
	keys := func(yield func(sheaf.Imported[string, int64], error) bool) {
		yield(sheaf.Imported[string, int64]{Key: "a", State: 1}, nil)
	}
	wantError(t, "import", sheaf.Import(t.Context(), cfg, tallies(), keys, nil), nil)
	in := valueOf(sheaf.Open(t.Context(), cfg, tallies()))(t)
	defer closeAll(t, in)
	if pins := valueOf(in.Pins(t.Context()))(t); len(pins) > 0 {
		t.Errorf("got the pins %v", pins)
	}
}

func TestRiseSurvivesACrashAtEachRequest(t *testing.T) {
	bubble(t, func(t *testing.T, old *store) {
		old.beginOld()
		whole := old.clone()
		whole.open(small(), tallies())
		for k := range len(whole.faults.Journal()) {
			for _, after := range []bool{false, true} {
				s := old.clone()
				s.faults.Add(backendtest.Rule{Skip: k, Times: 1, Crash: true, After: after})
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				ctx = storehook.With(ctx, func(backend.Objects) backend.Objects { return s.faults })
				if in, err := sheaf.Open(ctx, small(), tallies()); err == nil {
					abort(in)
				}
				cancel()

				s.faults = backendtest.NewFaults(s.objects, 1)
				in := s.open(small(), tallies())
				s.sealOne(in)
				what := fmt.Sprintf("killed at request %d, after it %t", k, after)
				wantTallies(t, what, live(t, in), map[string]int64{"a": 2})
				s.wantSavepoint()
				closeAll(t, in)
			}
		}
	})
}

func TestSavepointGivesWayToErasing(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.beginOld()
		in := s.open(small(), tallies())
		s.wantSavepoint()
		old := valueOf(s.opened().At(t.Context(), lifecycle.Moment{Pin: savepoint}))(t)
		wantError(t, "erase", in.Erase(t.Context()), nil)

		left := contentOf(t, s.objects)
		for _, segment := range old.Segments {
			if len(left[segment.Object()]) > len(layout.EmptyFence) {
				t.Errorf("%s has outlasted erasing", segment.Object())
			}
		}
		if s.hasSavepoint() {
			t.Error("the savepoint has outlasted erasing")
		}
	})
}

// shortOfRoom is a store on a disk that is nearly full.
type shortOfRoom struct{ backend.Objects }

func (shortOfRoom) FreeRoom() (bytes int64, known bool) { return 1 << 20, true }

func TestSavepointGivesWayToAFullStore(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	for name, fill := range map[string]func(*store) backend.Objects{
		"the disk says so": func(s *store) backend.Objects { return shortOfRoom{s.faults} },
		"a write fails": func(s *store) backend.Objects {
			s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Err: backend.ErrFull})
			return s.faults
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				s.beginOld()
				s.runVersion(0) // only now does the savepoint take room of its own
				ctx := storehook.With(asTestWants(t.Context(), t), func(backend.Objects) backend.Objects { return fill(s) })
				in := valueOf(sheaf.Open(ctx, small(), tallies()))(t)
				abortAtEnd(t, in)
				send(t, producer(t, in, "till"), event{Key: "a", Add: 1})
				quiet(time.Minute)
				problems := fmt.Sprint(in.Status().Problems)
				if s.hasSavepoint() || !strings.Contains(problems, "was dropped early") {
					t.Errorf("the savepoint stands: %t, with the problems %s", s.hasSavepoint(), problems)
				}
			})
		})
	}
}

func TestStoreWithoutAPlaceForItsSavepointDoesNotRise(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.beginOld(func(in *tallyInstance) {
			for i := range layout.MaxPins {
				valueOf(in.Pin(t.Context(), fmt.Sprint("pin-", i)))(t)
			}
		})
		_, err := s.tryOpen(small(), tallies())
		wantError(t, "open", err, sheaf.ErrPins)
		if got := s.opened().Newest.Level(); got != oldLevel {
			t.Errorf("the store has format %d", got)
		}

		s.writeByTool(func(n *ledger.Record) error { return ledger.WithoutPin(n, "pin-0") })
		s.open(small(), tallies())
		s.wantSavepoint()
	})
}

func TestCheckSaysThatTheStoreWouldRise(t *testing.T) {
	cfg := sheaf.Config{State: backend.Local(t.TempDir())}
	for _, held := range []int{oldLevel, 0} {
		closeAll(t, valueOf(sheaf.Open(storehook.WithLevel(t.Context(), held), cfg, tallies()))(t))
		verdict := valueOf(sheaf.Check(t.Context(), cfg, tallies()))(t)
		says := strings.Contains(fmt.Sprint(verdict.Irreversible), "rises from format 11 to 12")
		if says != (held == oldLevel) || verdict.Refusal != nil {
			t.Errorf("held at %d: got %q", held, verdict)
		}
	}
}

func TestMemberIsRefusedBesideAnOlderOneAndChangesNothing(t *testing.T) {
	inElastic(t, 2, func(t *testing.T, c *virtualCluster) {
		c.s.sealOne(c.all[0])
		c.replace(oldFrames, 0, 1)
		c.s.level = 0

		before := contentOf(t, c.s.objects)
		open := func() (*tallyInstance, error) {
			cfg := c.configs[0]
			cfg.State.InstanceID = "n2"
			cfg.State.Cluster.Listen = addressOf("n2")
			cfg.Membership = c.roster.Membership(0)
			return sheaf.Open(c.on(t.Context(), c.s.objects), cfg, tallies())
		}
		_, err := open()
		e, is := errors.AsType[*remote.RefusedError](err)
		if !is || e.Kind != refusalkind.Format || !strings.Contains(e.Reason, "stop all members") {
			t.Fatalf("got %v, want a refusal with its remedy", err)
		}
		if after := contentOf(t, c.s.objects); !reflect.DeepEqual(before, after) {
			t.Errorf("the store had %v, and has %v", before.keys(""), after.keys(""))
		}

		c.crash(0)
		c.crash(1)
		in := valueOf(open())(t)
		abortAtEnd(t, in)
		wantTallies(t, "after the stop", live(t, in), map[string]int64{"a": 1})
		c.s.wantSavepoint()
	}, atOldLevel)
}

func TestOlderClientIsRefused(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *virtualCluster) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		_, err := sheaf.Dial(c.speaking(ctx, oldFrames), c.configs[0], tallies())
		if e, is := errors.AsType[*remote.RefusedError](err); !is || e.Kind != refusalkind.Format {
			t.Errorf("got %v, want a refusal of its format", err)
		}
	})
}

// inBucket returns the config of a process that runs alone on a bucket.
func inBucket(id string) sheaf.Config {
	cfg := small()
	cfg.State = backend.ObjectStore("mem://", id)
	cfg.State.VnodeCapacity = small().State.VnodeCapacity
	return cfg
}

// wantNoRise checks that a start is refused with a remedy, and changes nothing.
func (s *store) wantNoRise(remedy string, open func() (*tallyInstance, error)) {
	s.t.Helper()
	before := contentOf(s.t, s.objects)
	if _, err := open(); !errors.Is(err, sheaf.ErrOccupied) || !strings.Contains(err.Error(), remedy) {
		s.t.Fatalf("got %v, want ErrOccupied and %q", err, remedy)
	}
	if after := contentOf(s.t, s.objects); !reflect.DeepEqual(before, after) {
		s.t.Errorf("the store had %v, and has %v", before.keys(""), after.keys(""))
	}
}

func TestOnlyTheIDOfAnOlderProcessRaisesItsBucket(t *testing.T) {
	virtually(t, func(t *testing.T, c *virtualCluster) {
		s := c.s
		s.level = oldLevel
		old := s.open(small(), tallies()) // like an older release, it holds no lease
		s.sealOne(old)
		quiet(time.Minute)
		s.level = 0

		const remedy = `state.instance_id = "local"`
		s.wantNoRise(remedy, func() (*tallyInstance, error) { return s.tryOpen(inBucket("laptop"), tallies()) })
		s.wantNoRise(remedy, func() (*tallyInstance, error) {
			cfg := elastic("mem://", "n0")
			cfg.State.VnodeCapacity = small().State.VnodeCapacity
			cfg.State.Cluster.Listen = addressOf("n0")
			cfg.Membership = c.roster.Membership(0)
			return sheaf.Open(c.on(t.Context(), s.objects), cfg, tallies())
		})

		s.crash(old)
		closeAll(t, s.open(inBucket("local"), tallies()))
		s.wantSavepoint()
		s.open(inBucket("laptop"), tallies())
	})
}

func TestLoneProcessDoesNotRaiseTheBucketOfAnOlderCluster(t *testing.T) {
	inElastic(t, 2, func(t *testing.T, c *virtualCluster) {
		c.s.sealOne(c.all[0])
		quiet(time.Second)
		c.s.level = 0
		for _, id := range []string{"laptop", "n0"} {
			cfg := inBucket(id)
			cfg.State.VnodeCapacity = c.configs[0].State.VnodeCapacity
			c.s.wantNoRise("stop all members", func() (*tallyInstance, error) { return c.s.tryOpen(cfg, tallies()) })
		}
	}, atOldLevel)
}

func TestFolderRisesOnceItsOlderProcessHasEnded(t *testing.T) {
	t.Parallel()
	url := "file://" + t.TempDir()
	open := func(ctx context.Context, id string) (*tallyInstance, error) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		return sheaf.Open(ctx, sheaf.Config{State: backend.ObjectStore(url, id)}, tallies())
	}
	old := valueOf(open(storehook.WithLevel(t.Context(), oldLevel), "old"))(t)
	if _, err := open(t.Context(), "new"); err == nil || !strings.Contains(err.Error(), `shut out instance "old"`) {
		t.Errorf("got %v, want a refusal", err)
	}
	abort(old)
	<-old.Done()
	_ = old.Close(t.Context()) // it waits for the lock to go
	closeAll(t, valueOf(open(t.Context(), "new"))(t))
}

func TestMigrationThatPanicsLeavesTheFormat(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.beginOld()
		app := tallies()
		app.Version = 1
		app.Migrations = []sheaf.Migration{sheaf.MigrateFrom(0, func(int64) int64 { panic("a bug") })}
		if _, err := s.tryOpen(small(), app); err == nil || strings.Contains(err.Error(), savepoint) {
			t.Errorf("got %v, want a failure that needs no way back", err)
		}
		if got := s.opened().Newest.Level(); got != oldLevel {
			t.Errorf("the store has format %d", got)
		}
	})
}

func TestStartThatFailsAfterTheRiseNamesTheWayBack(t *testing.T) {
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		s.beginOld()

		// The term fits on the disk, and the migrated states do not.
		app := tallies()
		app.Version = 1
		app.Migrations = []sheaf.Migration{sheaf.MigrateFrom(0, func(n int64) int64 { return n })}
		for range 2 {
			full := backendtest.NewFaults(s.objects, 1)
			full.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Err: backend.ErrFull})
			ctx, cancel := context.WithTimeout(asTestWants(t.Context(), t), time.Minute)
			t.Cleanup(cancel)
			ctx = storehook.With(ctx, func(backend.Objects) backend.Objects { return shortOfRoom{full} })
			_, err := sheaf.Open(ctx, small(), app)
			if err == nil || !strings.Contains(err.Error(), "sheaf fork --pin "+savepoint) {
				t.Fatalf("got %v, want the way back", err)
			}
		}
		s.wantSavepoint()
	})
}

func TestSavepointsSayThatTheyLackTheRepliesOfAJournal(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		onMachine(t, 1, func(t *testing.T, m *machine) {
			old := valueOf(sheaf.Open(storehook.WithLevel(m.context(), oldLevel), m.cfg, answering()))(t)
			m.sealOne(old)
			quiet(time.Second)
			p := producer(t, old, "p")
			if crashes {
				m.faults.Crash() // or an epoch might seal the reply
			}
			wantAnswer(t, p, event{Key: "a", Add: 1}, 2)
			if crashes {
				m.crash(old)
			} else {
				closeAll(t, old)
			}

			core, logged := observer.New(zap.WarnLevel)
			m.cfg.Log = zap.New(core)
			next := answering()
			next.Version = 1
			in := m.start(next)
			wantTallies(t, "the store", live(t, in), map[string]int64{"a": 2})
			pins := valueOf(in.Pins(t.Context()))(t)
			if len(pins) != 2 || pins[0].Incomplete != crashes || pins[1].Incomplete != crashes {
				t.Errorf("after a crash %t: got the pins %+v", crashes, pins)
			}
			if warned := logged.FilterMessageSnippet("lacks the last replies").Len(); (warned == 2) != crashes {
				t.Errorf("after a crash %t: got the log %v", crashes, logged.All())
			}
		})
	}
}
