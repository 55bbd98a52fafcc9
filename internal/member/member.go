package member

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/base/logs"
	"github.com/sheaf-go/sheaf/internal/continuous"
	"github.com/sheaf-go/sheaf/internal/engine/feed"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/watchers"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/recent"
	"github.com/sheaf-go/sheaf/internal/record/repair"
	"github.com/sheaf-go/sheaf/internal/rows/readers"
)

// member implements [Member].
type member struct {
	started
	app      anyapp.Typed
	ledger   *ledger.Ledger
	store    *backend.Store
	objects  backend.Objects    // of the store
	messages backend.Objects    // the same, as the readers of messages share them
	journal  *journal.Writer    // nil if the store has none
	backup   *continuous.Backup // nil without the setting state.backup
	lease    *storeLease        // nil unless it runs alone on a bucket
	opened   inside.Opening
	recent   *recent.Cache // nil unless the store is a bucket
	own      *ownProducer
	offered  inside.Services
	mirrors  inside.Mirrors
	feeds    *feed.Followed // those of other apps that this one reads
	hooked   bool           // a test has put objects of its own in place of those of the store
	feeding  bool           // another app reads an output of this one
	clocked  bool           // the app has timers that go by the machine's clock
	watching sync.WaitGroup // the goroutine that closes the store after the instance
	freed    error          // error of closing the store

	callRunner inside.CallRunner // nil unless the app is one of entities
}

// operating returns the value of [inside.Services].Operating.
func (m *member) operating(cfg settings.Config) any {
	o := &inside.Operating{Log: logs.Audit(cfg.Log), Consult: m.Consult, CopyVnode: m.CopyVnode}
	if m.callRunner != nil {
		o.OperatorAPI = m.callRunner.OperatorAPI()
	}
	return o
}

// Open validates an app and its config, and starts a member.
func Open(ctx context.Context, cfg settings.Config, app *anyapp.App) (Member, error) {
	clustered := settings.InCluster(cfg.State)
	if err := errors.Join(app.Validate(clustered), cfg.Validate(), app.CheckMemory(cfg.State)); err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	release := cfg.ReleaseAfter() // before the defaults, which hide whether the program has set Retain
	cfg = cfg.WithDefaults()
	store, err := continuous.OpenStore(ctx, cfg.State)
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	app.SetDefaults()
	m := &member{app: app.Typed, store: store, feeds: new(feed.Followed), clocked: app.Backlogs() != nil}
	if e := app.Extension; e != nil {
		m.callRunner = app.Typed.NewCallRunner()
		app.Outputs = inside.WithCallRunner(app.Outputs, e.Outlet, m.callRunner.OperatorAPI())
	}
	if err := m.start(ctx, cfg, app, release); err != nil {
		m.backup.Abandon(ctx)
		m.lease.release()
		return nil, fmt.Errorf("open: %w", errors.Join(err, store.Close()))
	}
	m.own = newOwnProducer(m.Instance, cfg.State.Instance())
	m.offered = inside.Services{
		Objects: m.recent.Written(m.objects), Ledger: m.ledger, Await: m.AwaitRecord, Report: m.NoteProblem,
		Version: app.Version, Follows: app.FollowSources, Errors: app.Errors, Seal: m.SealNotes, Poll: m.Poll,
		Stalled: m.journal.Waits, Standby: idleclock.Of(ctx), Tester: extension.TesterOf(ctx),
		Newest: m.newest, Err: m.Err, Dropped: m.RecordDrop,
		Post: m.journal.Post(), Synced: m.journal.Synced, Opened: m.opened,
		Permit:  m.backup.Permit,
		AddView: m.journal.AddView,
		Mirrors: &m.mirrors, InCluster: clustered, Warn: m.Warn,
		MirrorFolder: func() string { return mirrorFolder(cfg.State, app.Name) },
		WatchHere:    m.WatchHere, GetNoted: m.GetNoted, GetDurable: m.GetDurable,
		Prove: m.Prove, Readers: readers.New(m.Owners()), ProvenEpoch: m.ProvenEpoch, Watch: m.Watch,
		Watchers: watchers.New(m.WatchedOwners(), m.Err, idleclock.Of(ctx)), GetFromOwner: m.GetFromOwner,
		Operating: m.operating(cfg), TellWorker: m.TellWorker, HasEnded: m.HasEnded, Withdraw: m.WithdrawProblem,
		CallRunner: m.callRunner, ShowTo: m.ShowTo, MissesMember: m.MissesMember,
		OpenInlet: func(ctx context.Context, name string, log inside.InletLog) (inside.Inlet, error) {
			return m.Inlet(ctx, name, log)
		},
	}
	if harm := layout.HarmOfRules(store.Objects()); harm != nil { // the start has read and written objects
		m.NoteProblem(api.ProblemAdvice, "check the rules of the store's bucket", harm)
	}
	m.followWithBackup()
	m.lease.keep(m.Status().Member, m.Prove)
	m.watching.Go(m.watch)
	return m, nil
}

// describe adds to a status what the parts beside the engine know.
func (m *member) describe(st *api.Status) {
	st.Backup = m.backup.Status()
	if m.callRunner != nil {
		m.callRunner.Describe(st)
	}
}

func (m *member) Services() inside.Services { return m.offered }

// newest returns the newest record that the instance knows.
func (m *member) newest() *ledger.Record {
	// It does not wait, and so cannot fail.
	rec, _ := m.AwaitRecord(context.Background(), func(*ledger.Record) bool { return true })
	return rec
}

// Repair examines a repair on the store, before it asks the coordinator.
func (m *member) Repair(ctx context.Context, r repair.Repair) error {
	// No message between members could hold such a name.
	if err := protocol.CheckName(r.Source); err != nil && r.Kind != repair.SetBack {
		return fmt.Errorf("%v: %w: %w", r, repair.ErrRefused, err)
	}
	r, err := r.Examined(ctx, m.objects, m.newest())
	if err != nil {
		return fmt.Errorf("%v: %w", r, err)
	}
	return m.Instance.Repair(ctx, r)
}
