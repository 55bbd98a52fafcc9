//go:build slow

package workers_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// These programs use PerMember together with reports, collections, steps and signals.

var frames = entity.NewCollection[Job, entity.Seq, int]("frames")

type (
	frame struct{ N int }
	act   struct{ Name string }
	abort struct{}
	probe struct {
		entity.Returns[string]
		Takes time.Duration
	}
)

func (f frame) Apply(t *entity.Turn, _ *Job) error {
	entity.Append(t, frames, f.N)
	return nil
}

func (abort) Passes() {}

func (abort) Apply(t *entity.Turn, _ *Job) error {
	t.Abort(errors.New("stopped"))
	return nil
}

func (act) Failed(*entity.Turn, *Job, error) {}

func (a act) Apply(t *entity.Turn, j *Job) (err error) {
	switch a.Name {
	case "delete":
		t.Delete()
	case "within":
		_, err = entity.CallStep(t, render{}).Undo(nil).Within(20 * time.Second).Wait()
	case "first":
		rendering := entity.CallStep(t, render{}).Undo(nil)
		_, _, err = entity.First(rendering, entity.CallStep(t, probe{Takes: 20 * time.Second}).Undo(nil))
	case "abort":
		_, err = entity.CallStep(t, render{}).Undo(func() { entity.CallStep(t, probe{}) }).Wait()
	case "continue":
		entity.Call(t, render{})
		return entity.ContinueApply(t, act{"until"})
	case "until":
		return t.Until(j.Ends > 0, 20*time.Second)
	}
	return err
}

func partsWith(probes int) []entity.Part {
	look := func(ctx context.Context, id string, p probe) (string, error) {
		return takes(p.Takes)(ctx, id, render{})
	}
	return []entity.Part{
		frames.Part(), entity.Applies[frame](), entity.Applies[act](), entity.Applies[abort](),
		entity.Calls(look, withCards(probes)),
	}
}

const filmLength = 100

// film reports its frames within five seconds, so one is nearly always under way.
func film(ctx context.Context, _ string, _ render) (string, error) {
	for n := range filmLength {
		if err := entity.Report(ctx, frame{n}); err != nil {
			return "", err
		}
		pass(50 * time.Millisecond)
	}
	return "", nil
}

func framesOf(t *testing.T, in *instance, job int) (all []int) {
	t.Helper()
	for row, err := range entity.Read(t.Context(), in, frames, fmt.Sprint(job), entity.Span[entity.Seq]{}) {
		must(t, err)
		all = append(all, row.Value)
	}
	return all
}

// addTrio adds a coordinator, a bystander, and the only member with slots.
func (f *farm) addTrio(do renderer) {
	for _, slots := range []int{0, 0, 8} {
		f.parts = partsWith(slots)
		f.add(do, withCards(slots))
	}
}

// upsets are what may befall such a trio without the loss of an attempt.
func upsets() map[string]func(*farm) {
	return map[string]func(*farm){
		"nothing":             func(*farm) {},
		"coordinator crashes": func(f *farm) { f.nodes[0].crash() },
		"coordinator closes":  func(f *farm) { must(f.t, f.nodes[0].closeWithin(time.Minute)) },
		"bystander crashes":   func(f *farm) { f.nodes[1].crash() },
		"two close": func(f *farm) {
			must(f.t, f.nodes[0].closeWithin(time.Minute))
			pass(time.Second)
			must(f.t, f.nodes[1].closeWithin(time.Minute))
		},
	}
}

func TestStreamIntoALogIsNeitherRepeatedNorTorn(t *testing.T) {
	const jobs = 8
	all := upsets()
	all["deploy"] = func(f *farm) {
		f.version++
		f.parts = append(f.parts, entity.MigrateFrom[frame](0, func(x frame) frame { return x }))
		for i := range 3 {
			f.add(film, withCards(jobs))
			must(f.t, f.nodes[i].closeWithin(time.Minute))
		}
	}
	for name, upset := range all {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				f.addTrio(film)
				must(t, submitAll(t.Context(), f.nodes[0].instance, jobs))
				pass(time.Second)
				upset(f)
				in := f.nodes[len(f.nodes)-1].instance
				must(t, awaitAll(t.Context(), in, jobs))
				for job := range jobs {
					got := framesOf(t, in, job)
					want(t, "frames", len(got), filmLength)
					want(t, "they are in order", slices.IsSorted(got), true)
				}
			})
		})
	}
}

// At such times the bystander has mostly stored some reports, and has not answered them yet.
func TestStreamOutlivesTheOwnerOfItsEntity(t *testing.T) {
	const jobs = 8
	for _, crashAt := range []time.Duration{1012 * time.Millisecond, 1021 * time.Millisecond, 1030 * time.Millisecond} {
		inFarm(t, func(t *testing.T, f *farm) {
			f.addTrio(film)
			in := f.nodes[2].instance
			must(t, submitAll(t.Context(), f.nodes[0].instance, jobs))
			pass(crashAt)
			f.nodes[1].crash()
			must(t, awaitAll(t.Context(), in, jobs))
			want(t, "attempts", f.attempts(), "[0 0 8]")
			for job := range jobs {
				want(t, "frames", len(framesOf(t, in, job)), filmLength)
			}
		})
	}
}

func TestStreamLeavesNoRowsInADeletedEntity(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		f.addTrio(film)
		in := f.nodes[2].instance
		must(t, submitAll(t.Context(), in, 2))
		pass(time.Second)
		must(t, entity.Tell(t.Context(), in, "1", act{"delete"}))
		f.nodes[0].crash()
		pass(30 * time.Second)
		want(t, "the frames of the other", len(framesOf(t, in, 0)), filmLength)
		want(t, "its frames", len(framesOf(t, in, 1)), 0)
		want(t, "attempts", f.attempts(), "[0 0 2]")
	})
}

func TestRetryOfAStreamKnowsTheDraftBeforeIt(t *testing.T) {
	for name, limits := range map[string]entity.CallLimits{"spread": withCards(4), "not": {Parallel: 4}} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				const calls = 20 // so many that their requests are cached
				f.parts = partsWith(0)
				n := f.add(func(ctx context.Context, _ string, _ render) (string, error) {
					if err := entity.Report(ctx, frame{}); err != nil || entity.Try(ctx) > 1 {
						return "", err
					}
					return "", entity.RetryAfter(errors.New("overloaded"), 10*time.Millisecond)
				}, limits)
				must(t, entity.Tell(t.Context(), n.instance, "0", submit{Calls: calls}))
				pass(20 * time.Second)
				want(t, "attempts", n.attempts.Load(), 2*calls)
			})
		})
	}
}

// Each command has its reason to end after 20 s, while an attempt with a Timeout of an hour runs.
func TestCommandEndsOnTimeAlthoughItsAttemptWasTakenOver(t *testing.T) {
	ends := map[string]string{"within": "not ended within", "first": "<nil>", "abort": "stopped", "continue": "timed out"}
	for command, end := range ends {
		for name, upset := range upsets() {
			t.Run(command+"/"+name, func(t *testing.T) {
				inFarm(t, func(t *testing.T, f *farm) {
					f.addTrio(takes(time.Hour))
					ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
					defer cancel()
					in, ended := f.nodes[2].instance, make(chan error, 1)
					go func() {
						ended <- entity.TellOnce(ctx, in, sheaf.Once{ID: "a", Keep: time.Hour}, "0", act{command})
					}()
					pass(time.Second)
					upset(f)
					if command == "abort" {
						pass(19 * time.Second)
						must(t, entity.Tell(ctx, in, "0", abort{}))
					}
					wantIn(t, <-ended, end)
					want(t, "attempts", f.attempts(), "[0 0 1]")
				})
			})
		}
	}
}

func TestAbortInAFailoverWaitsOnlyForALostAttempt(t *testing.T) {
	for name, loses := range map[string]bool{"none is lost": false, "one is lost": true} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				f.addTrio(func(ctx context.Context, _ string, _ render) (string, error) {
					<-ctx.Done()
					pass(15 * time.Second)
					return "", ctx.Err()
				})
				in, ended := f.nodes[1].instance, make(chan error, 1)
				go func() {
					ended <- entity.TellOnce(t.Context(), in, sheaf.Once{ID: "a", Keep: time.Hour}, "0", act{"abort"})
				}()
				pass(time.Second)
				if loses {
					second := f.add(takes(time.Hour), withCards(1))
					f.nodes[2].crash()
					pass(15 * time.Second)
					want(t, "second attempts", second.attempts.Load(), 1)
					f.nodes[0].crash()
				}
				must(t, entity.Tell(t.Context(), in, "0", abort{}))
				f.nodes[0].crash()
				pass(14 * time.Second)
				want(t, "it has ended before its function", len(ended) > 0, false)
				pass(20 * time.Second)
				want(t, "it has ended", len(ended) > 0, !loses)
			})
		})
	}
}

func TestBackupHasTheStreamForWhichCloseHasWaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backup := t.TempDir()
		open := func() *node {
			state := backend.Disk(t.TempDir())
			state.Backup = backup
			state.RestoreIfEmpty = true
			state.VnodeCapacity = 4
			in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, newApp(film, withCards(1), partsWith(0)...))
			must(t, err)
			return &node{instance: in}
		}
		first := open()
		must(t, entity.Tell(t.Context(), first.instance, "0", submit{Calls: 2}))
		pass(time.Second)
		must(t, first.closeWithin(time.Minute))

		second := open()
		pass(10 * time.Second)
		want(t, "the frames of both calls", len(framesOf(t, second.instance, 0)), 2*filmLength)
		want(t, "attempts after the restore", second.Status().Calls[1].Tries, 1)
		must(t, second.closeWithin(time.Minute))
	})
}
