//go:build slow

package stores_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestReleasedSagasContinue covers sagas and steps in each status, paused calls, waiting commands and
// an operator's orders. Each store and its backup are continued with and without their setting.
func TestReleasedSagasContinue(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, withJournal} {
		releasetest.Script{
			Name:  "sagas-" + string(s),
			Since: "v0.4.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeTrips(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, release string) {
				for _, from := range []origin{fromCrash, fromBackup} {
					for _, now := range slices.Compact([]setting{s, inMemory}) {
						from.resume(t, string(now), dir, func(t *testing.T, store string) {
							reopenTrips(t, dir, release, now.config(t, store), s, from).finish(storiesOf(release))
						})
					}
				}
			},
		}.Run(t)
	}
}

// TestReleasedShapesOfSagasStay: members of one App.Version refuse each other unless their shapes are
// equal, so a release of Sheaf must describe an unchanged app exactly as the earlier ones did.
func TestReleasedShapesOfSagasStay(t *testing.T) {
	app := agencyApp(newCompanies(t))
	states, _ := vnode.Shape(app.StateCodec)
	events, _ := vnode.Shape(app.EventCodec)
	shapes := map[string]string{"states.txt": states, "events.txt": events}
	releasetest.Script{
		Name:  "sagas-shapes",
		Since: "v0.4.0",
		Write: func(t *testing.T, dir string) {
			for name, shape := range shapes {
				must(t, os.WriteFile(filepath.Join(dir, name), []byte(shape), 0o666))
			}
		},
		Continue: func(t *testing.T, dir, _ string) {
			for name, shape := range shapes {
				released, err := os.ReadFile(filepath.Join(dir, name))
				must(t, err)
				if shape != string(released) {
					t.Errorf("%s has changed: %q, and backwards %q", name,
						codec.ShapeChanges(string(released), shape), codec.ShapeChanges(shape, string(released)))
				}
			}
		},
	}.Run(t)
}

// office is the program of the trips, with its outside and its operator.
type office struct {
	t       *testing.T
	config  sheaf.Config
	outside *companies
	in      *entity.Instance[agency]

	restored time.Duration // the age of the script at a restore, from which waits count anew
}

func (o *office) open(ctx context.Context) {
	in, err := sheaf.Open(ctx, o.config, agencyApp(o.outside))
	must(o.t, err)
	o.t.Cleanup(func() { releasetest.Crash(in) })
	o.in = in
}

func startOf(id string) saga.Start[Trip] {
	start := saga.Start[Trip]{Input: Trip{City: "city of " + id}}
	if id == lastTrip {
		start.Key = "fixed" // it may be given again after a restore
	}
	return start
}

func (o *office) begin(id string) {
	must(o.t, entity.Tell(o.t.Context(), o.in, id, setFault{stories[id].hall}))
	must(o.t, entity.Tell(o.t.Context(), o.in, id, startOf(id)))
	if stories[id].approved {
		o.approve(id)
	}
}

func (o *office) approve(id string) {
	signal := saga.Signal[Trip]{Step: "approval", Set: Trip{Approver: "ann"}}
	must(o.t, entity.Tell(o.t.Context(), o.in, id, signal))
}

// amend appends a record, as the command sheaf does.
func (o *office) amend(change func(s *lifecycle.Store, n *ledger.Record)) {
	ctx := o.t.Context()
	must(o.t, lifecycle.InStore(ctx, o.config.State, lifecycle.Beside, func(s *lifecycle.Store) error {
		_, err := s.Ledger.Amend(ctx, lifecycle.NewWriter("operator"), s.Newest, func(n, _ *ledger.Record) error {
			change(s, n)
			return nil
		})
		return err
	}))
}

// endCall orders that the call of a trip fails with a text, or without one is dropped.
func (o *office) endCall(id, failure string) {
	o.outside.mu.Lock()
	callID := o.outside.IDs[id+"/"+stories[id].down]
	o.outside.mu.Unlock()
	o.amend(func(s *lifecycle.Store, n *ledger.Record) {
		item, err := agenda.Find(o.t.Context(), s, entity.Key[Trip](id), callID)
		must(o.t, err)
		_, err = agenda.Order(n, &item, failure)
		must(o.t, err)
	})
}

func (o *office) leaveOrders() {
	o.endCall(failedTrip, "no such flight")
	o.endCall(droppedTrip, "")
}

// writeTrips leaves the store, its backup, and what the companies know in dir.
func writeTrips(t *testing.T, dir string, s setting) {
	var crashed atomic.Bool
	store := filepath.Join(dir, "store")
	o := &office{t: t, config: s.config(t, store), outside: newCompanies(t)}
	o.open(storehook.With(withRoomFor(t.Context(), -1), func(objects backend.Objects) backend.Objects {
		return crashing{objects, &crashed}
	}))
	for id, story := range stories {
		if id == pausedTrip || id == lastTrip {
			continue
		}
		o.begin(id)
		if story.cancelled {
			pass(3 * time.Second)
			must(t, entity.Tell(t.Context(), o.in, id, saga.Cancel[Trip]{Reason: "ill"}))
		}
	}
	pass(10 * time.Second)
	o.endCall(abandonedTrip, "cancelled by hand")
	o.amend(func(_ *lifecycle.Store, n *ledger.Record) {
		n.Steering.Pause(steer.Pause{Type: pausedType, Why: "sheaf pause-calls"})
	})
	pass(10 * time.Second)
	o.begin(pausedTrip)
	pass(10 * time.Second)

	if s == withJournal {
		backUp(t, dir) // it cannot be made after the crash
		pass(100 * time.Millisecond)
		crashed.Store(true)
	}
	o.begin(lastTrip)
	pass(100 * time.Millisecond)
	releasetest.Crash(o.in)
	o.leaveOrders()
	text, err := json.MarshalIndent(o.outside, "", "\t")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "companies.json"), append(text, '\n'), 0o666))

	// The store must have what the script is about.
	if s == withJournal {
		wantUnsealedAnswers(t, dir)
		return
	}
	backUp(t, dir)
	if s == withTables {
		o.config = s.config(t, fromCrash.copy(t, dir))
		o.open(t.Context())
		wantTables(t, o.in)
	}
}

// reopenTrips opens a store that was written with a setting, and gives it again what a backup lacks.
func reopenTrips(t *testing.T, dir, release string, c sheaf.Config, written setting, from origin) *office {
	o := &office{t: t, config: c, outside: newCompanies(t)}
	text, err := os.ReadFile(filepath.Join(dir, "companies.json"))
	must(t, err)
	must(t, json.Unmarshal(text, o.outside))
	if from == fromBackup {
		o.restored = sinceBegin()
	}
	early := from == fromBackup && written == withJournal // that backup is older than the crash
	if early {
		o.leaveOrders()
	}
	o.open(t.Context())
	if early {
		// Earlier releases made the ids from the Key alone, so a saga that the backup lacks begins with new ones.
		if release != releasetest.Today {
			maps.DeleteFunc(o.outside.IDs, func(call, _ string) bool { return strings.HasPrefix(call, lastTrip+"/") })
		}
		o.begin(lastTrip)
	}
	return o
}

// finish runs all trips to their ends, and until they are removed.
func (o *office) finish(stories map[string]story) {
	t, ctx := o.t, o.t.Context()
	pass(10 * time.Second)
	o.compare("after the start", stories, func(s story) progress { return cmp.Or(s.restarted, s.ended) })

	// Each saga knows its input. Then all that has held one back is repaired.
	for id := range stories {
		must(t, entity.Tell(ctx, o.in, id, startOf(id)))
		if err := entity.Tell(ctx, o.in, id, startOf("another")); !errors.Is(err, sheaf.ErrIDReused) {
			t.Errorf("start %s with another input: got %v, want %v", id, err, sheaf.ErrIDReused)
		}
		must(t, entity.Tell(ctx, o.in, id, setFault{}))
	}
	o.outside.repair()
	o.approve(waitingTrip)
	o.amend(func(_ *lifecycle.Store, n *ledger.Record) { n.Steering.Resume(pausedType) })
	pass(time.Minute)
	o.restartAt(o.restored + dueLate + time.Minute)
	pass(time.Minute) // a wait that ended during an outage gives its signal that long
	o.compare("in the end", stories, func(s story) progress { return s.ended })
	o.wantResults()

	o.restartAt(sinceBegin() + keepTrips)
	for key, state := range scanned(t, o.in) {
		if state.Of.Hall == nil || state.Pending.Len() > 0 {
			t.Errorf("%s is %+v, want only halls with nothing pending", key, state)
		}
	}
	must(t, o.in.Close(ctx))
}

// restartAt closes the program, opens it at an age of the script, and lets it do what is due by then.
func (o *office) restartAt(age time.Duration) {
	must(o.t, o.in.Close(o.t.Context()))
	passUntil(age)
	o.open(o.t.Context())
	pass(10 * time.Second)
}

func (o *office) compare(when string, stories map[string]story, wanted func(story) progress) {
	o.t.Helper()
	got, want := map[string]progress{}, map[string]progress{}
	for id, story := range stories {
		want[id] = wanted(story)
	}
	served := o.outside.served()
	for key, state := range scanned(o.t, o.in) {
		id := entity.ID(key)
		p := got[id]
		p.Served = served[id]
		if hall := state.Of.Hall; hall != nil {
			p.Holds, p.Releases = hall.Holds, hall.Releases
		}
		if trip := state.Of.Trip; trip != nil {
			p.Statuses = string(trip.Saga.Status) + ":"
			for _, step := range trip.Saga.Steps {
				p.Statuses += " " + string(step.Status)
			}
		}
		got[id] = p
	}
	wantSame(o.t, "sagas "+when, got, want)
}

func (o *office) wantResults() {
	for id, story := range stories {
		trip, err := saga.Result[Trip](o.t.Context(), o.in, id)
		if !errors.Is(err, story.reason) || trip.City != startOf(id).Input.City {
			o.t.Errorf("the result of %s: got %+v, %v; want its input and %v", id, trip, err, story.reason)
		}
		booked := slices.Equal(trip.Booked, []string{"flight", "hotel", "mail"})
		if err == nil && (!booked || trip.Approver != "ann") {
			o.t.Errorf("%s is done with %+v, want the results of all steps", id, trip)
		}
	}
}
