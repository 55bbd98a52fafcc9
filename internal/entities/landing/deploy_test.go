//go:build slow

package landing_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/landing"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	promise   struct{} // has a draft in one account, and then waits for another
	pledge    struct{}
	doze      struct{}
	remind    struct{}
	notice    struct{ Cents int }
	newNotice struct{ Cents string }
)

var notices = sheaf.NewOutput[notice]("notices")

func (promise) Atomic() {}

func (promise) Apply(t *entity.Turn, _ *Teller) error {
	if _, err := entity.TellStep(t, "ann", pledge{}).Wait(); err != nil {
		return err
	}
	_, err := entity.TellStep(t, "bob", book{-5}).Wait()
	return err
}

func (pledge) Apply(t *entity.Turn, a *Account) error {
	entity.Emit(t, notices, notice{5})
	entity.SendAfter(t, time.Hour, "ann", remind{})
	return book{5}.Apply(t, a)
}

func (doze) Apply(t *entity.Turn, _ *Account) error { return t.Sleep(30 * time.Second) }
func (remind) Apply(*entity.Turn, *Account) error   { return nil }

// promising returns a release with some outputs, and without the command remind unless the parts have it.
func promising(version int, outputs []sheaf.Outlet, more ...entity.Part) bankApp {
	app := newBank(append(more, entity.Applies[promise](), entity.Applies[pledge](), entity.Applies[doze]())...)
	app.Version = version
	app.Outputs = outputs
	return app
}

func releaseWith(version int, outputs ...sheaf.Outlet) bankApp {
	return promising(version, outputs, entity.Applies[remind]())
}

// withDraft runs a test beside an instance in which Account/ann has an undecided draft, for half a minute.
func withDraft(t *testing.T, test func(ctx context.Context, t *testing.T, cfg sheaf.Config, in *instance)) {
	t.Parallel()
	cfg := sheaf.Config{State: backend.Local(t.TempDir()), Epoch: 100 * time.Millisecond}
	cfg.State.VnodeCapacity = 2
	synctest.Test(t, func(t *testing.T) {
		ctx, _ := inMemory(t)
		in := open(ctx, t, cfg, releaseWith(0, notices.To(new(sheaftest.Sink[notice]))))
		p, err := in.Producer(ctx, "desk")
		must(t, err)
		for _, e := range []entity.Event{entity.Telling("bob", doze{}), entity.Telling("1", promise{})} {
			_, err := p.Send(ctx, e)
			must(t, errors.Join(err, p.Flush(ctx)))
		}
		<-time.After(5 * time.Second)
		test(ctx, t, cfg, in)
	})
}

func TestReleaseIsRefusedThatCannotLandADraft(t *testing.T) {
	withDraft(t, func(ctx context.Context, t *testing.T, cfg sheaf.Config, in *instance) {
		crash(in)
		sink := new(sheaftest.Sink[notice])
		ignore := func(context.Context, sheaf.Messages[newNotice]) error { return nil }
		retyped := sheaf.NewOutput[newNotice]("notices").To(sheaf.SinkFunc[newNotice](ignore))
		const remedy = `promise in "Teller/1" holds such a message`
		for _, c := range []struct {
			app   bankApp
			texts []string
		}{
			{releaseWith(0, retyped), []string{`output "notices"`, "Cents", remedy}},
			{releaseWith(1), []string{"no longer has this output", remedy}},
			{promising(1, []sheaf.Outlet{notices.To(sink)}), []string{"draft of pledge", "(Account.remind) is gone"}},
		} {
			_, err := sheaf.Open(ctx, cfg, c.app)
			wantError(t, err, c.texts...)
		}

		// The message leaves once, and afterwards its type may change.
		in = open(ctx, t, cfg, releaseWith(0, notices.To(sink)))
		<-time.After(time.Minute)
		if all := sink.All(); len(all) != 1 {
			t.Errorf("the sink has %v", all)
		}
		must(t, in.Close(ctx))
		open(ctx, t, cfg, releaseWith(1, retyped))
	})
}

func TestReleaseThatLosesAnOutputCannotRollBesideTransactions(t *testing.T) {
	t.Parallel()
	listed := notices.To(new(sheaftest.Sink[notice]))
	running, err := sheaf.Describe(releaseWith(0, listed))
	must(t, err)
	verdict, err := sheaf.CheckDescription(running, releaseWith(1, listed))
	must(t, errors.Join(err, verdict.Refusal, verdict.NeedsStop))
	verdict, err = sheaf.CheckDescription(running, releaseWith(1))
	must(t, errors.Join(err, verdict.Refusal))
	wantError(t, verdict.NeedsStop, `output "notices"`, "close all members first")
}

func TestImportRefusesEntitiesInTheMiddleOfATransaction(t *testing.T) {
	withDraft(t, func(ctx context.Context, t *testing.T, cfg sheaf.Config, in *instance) {
		for _, key := range []string{"Account/ann", "Teller/1"} {
			s, _, err := in.Get(ctx, key)
			must(t, err)
			one := func(yield func(sheaf.Imported[string, state], error) bool) {
				yield(sheaf.Imported[string, state]{Key: key, State: s}, nil)
			}
			cfg.State = backend.Local(t.TempDir())
			wantError(t, sheaf.Import(t.Context(), cfg, newBank(), one, nil), key, "in the middle of a transaction")
		}
	})
}

func TestErasingShowsNoDraftAndLosesNone(t *testing.T) {
	withDraft(t, func(ctx context.Context, t *testing.T, _ sheaf.Config, in *instance) {
		must(t, in.Erase(ctx))
		if sum := totalsOf(in.At(ctx, in.Status().Epoch).All()); sum.postings != 0 {
			t.Errorf("before the decision, the epoch has %+v", sum)
		}
		<-time.After(time.Minute)
		if sum := totalsOf(in.Scan(ctx).All()); sum.postings != 2 || sum.cents != 0 {
			t.Errorf("after the decision, the entities have %+v", sum)
		}
	})
}

func TestDraftThatCannotLandYetIsShown(t *testing.T) {
	withDraft(t, func(ctx context.Context, t *testing.T, _ sheaf.Config, in *instance) {
		s, _, err := in.Get(ctx, "Account/ann")
		must(t, err)
		work.Of(s.Pending).Drafts()[0].IsCommitted = true
		parts := inside.PartsOf[state](in)
		stored, err := parts.Codec.Append(nil, &s)
		must(t, err)

		encoded, err := landing.In(parts.Objects, parts.Newest()).State(ctx, "Account/ann", stored, nil)
		var shown state
		must(t, errors.Join(err, parts.Codec.Decode(encoded, &shown)))
		if a := shown.Of.Account; a == nil || a.Cents != 5 {
			t.Errorf("a reader sees %+v", a)
		}
	})
}

type ownCodec struct{ sheaf.Codec[entity.Event] }

func (ownCodec) ID() string { return "own" }

func TestAtomicCommandsNeedTheCodecsOfTheLibrary(t *testing.T) {
	t.Parallel()
	app := newBank()
	app.EventCodec = ownCodec{app.EventCodec}
	_, err := sheaf.Describe(app)
	wantError(t, err, "EventCodec", "atomic commands need")
}
