package member

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf/actors"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/admission"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/continuous"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/engine/timelinekind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/recent"
	"github.com/sheaf-go/sheaf/internal/tables"
	"github.com/sheaf-go/sheaf/vnode"
)

// start runs an app on the open store, which the caller closes after an error.
func (m *member) start(ctx context.Context, cfg settings.Config, app *anyapp.App, release time.Duration) error {
	// Reach the store, which its backup may have to fill first.
	own := m.store.Objects()
	m.objects = storehook.Apply(ctx, own)
	m.hooked = m.objects != own
	line := local.NewTimeline(cfg.Log)
	cached, err := tablesOf(ctx, m.store, m.hooked)
	if err != nil {
		return err
	}
	if _, onDisk := cfg.State.LocalDir(); !onDisk && cfg.State.Backend == backend.KindObjectStore {
		m.recent = new(recent.Cache)
	}
	if m.backup, err = continuous.Prepare(ctx, cfg.State, m.objects, cfg.Log); err != nil {
		return err
	}
	return m.backup.WhileHeld(ctx, func(ctx context.Context) error {
		return m.startOn(ctx, cfg, app, groundwork{line: line, tables: cached, release: release})
	})
}

// groundwork is what a start has made before it reads the store.
type groundwork struct {
	line    *local.Timeline
	tables  tables.Config
	release time.Duration
}

// startOn runs an app on a store that is ready.
func (m *member) startOn(ctx context.Context, cfg settings.Config, app *anyapp.App, g groundwork) error {
	if err := m.refuseLostStore(ctx, cfg.Log, app); err != nil {
		return err
	}

	// A release that cannot run is refused before it waits for the lease, and takes nothing.
	found, err := m.admit(ctx, cfg, app, g.line)
	if err != nil {
		return err
	}
	hasAsked, err := refuseLivingCluster(ctx, cfg, found)
	if err != nil {
		return err
	}
	hasWaited, err := m.takeStore(ctx, cfg)
	if err != nil {
		return err
	}
	if hasAsked || hasWaited {
		if found, err = m.admit(ctx, cfg, app, g.line); err != nil {
			return err
		}
	}
	newest, program := found.newest, found.program
	m.logBeginning(cfg.Log, newest)
	m.ledger = found.ledger
	m.feeding = slices.ContainsFunc(program.Outputs, ledger.Output.Feeds)

	// Configure the engine.
	cluster, err := clusterFor(ctx, cfg, app, program)
	if err != nil {
		return err
	}
	engine := engineOf(ctx, cfg, app, m.store)
	engine.Identity = newest.Identity
	engine.Program = program
	engine.Outlets = m.permitted(engine.Outlets)
	engine.Store = m.objects
	m.messages = recent.Share(m.objects, app.MessageReaders())
	if m.recent != nil { // on a bucket, where each request is slow
		engine.Room = layout.MaxCarriedLarge
	}
	engine.Room = storehook.Room(ctx, engine.Room)
	engine.WaitingRoom = storehook.WaitingRoom(ctx)
	if engine.Room > 0 && app.MessageReaders() > 0 {
		engine.Tails = &recent.Tails{Objects: m.messages}
		m.messages = engine.Tails
	}
	engine.Messages = m.messages
	engine.Cluster = cluster
	engine.Timeline = g.line
	engine.Recent = m.recent
	engine.Tables = g.tables
	engine.Release = g.release
	engine.Describe = m.describe
	if m.callRunner != nil {
		engine.Answer = m.callRunner.OperatorAPI().Answer
		engine.Worker = m.callRunner.OperatorAPI().Worker()
	}

	// Open the journal, which may add a record. From here on an error must close it.
	m.journal, newest, err = m.openJournal(ctx, cfg.State, found)
	if err != nil {
		return err
	}
	m.journal.ExpectReaders(journal.ReadersOf(cfg.State), program)
	if m.callRunner != nil && journal.ModeOf(cfg.State).Takes() {
		m.journal.OpenPost()
	}
	if err := m.run(ctx, engine, newest); err != nil {
		return m.withWayBackFromRise(ctx, err, newest)
	}
	m.awaitLaterCommands(ctx, cfg.Log, app.Version)
	return nil
}

// admitted is a store whose newest record a program may continue.
type admitted struct {
	ledger  *ledger.Ledger
	newest  *ledger.Record
	program ledger.Program
	notes   journal.Reader
}

// admit finds the newest record, and checks that the app can read what that names.
func (m *member) admit(
	ctx context.Context, cfg settings.Config, app *anyapp.App, line *local.Timeline,
) (admitted, error) {
	identity := app.Identity(cfg.State)
	ledger, newest, err := find(ctx, m.store, m.backup.Guard(m.recent.Writing(m.objects)), identity, line)
	if err != nil {
		return admitted{}, err
	}
	program, err := admission.Admit(app, newest, identity, !settings.InCluster(cfg.State))
	if err != nil {
		return admitted{}, err
	}
	if err := refuseRiseBesideOthers(ctx, cfg.State, newest); err != nil {
		return admitted{}, err
	}
	disk := storehook.Journal(ctx, journal.DiskOf(cfg.State))
	notes := journal.Reader{Disk: disk, Newest: ledger.Newest, Objects: m.objects}
	stored := deploy.Store{Objects: m.objects, Record: newest, Notes: notes}
	if err := admission.JudgeStored(ctx, app, stored, program); err != nil {
		return admitted{}, err
	}
	return admitted{ledger: ledger, newest: newest, program: program, notes: notes}, nil
}

// run starts the engine. After an error it closes the journal.
func (m *member) run(ctx context.Context, engine actors.Config, newest *ledger.Record) (err error) {
	engine.JournalWriter = m.journal
	hasNotes := engine.JournalWriter != nil && len(engine.JournalWriter.Pending()) > 0
	m.opened = inside.Opening{Epoch: newest.Epoch, Notes: hasNotes}
	engine.Drafts = new(local.Drafts)
	m.Instance, err = actors.Start(ctx, engine, m.ledger, newest)
	if err != nil {
		return errors.Join(err, m.journal.Close(ctx, ctx.Err() == nil))
	}

	// The events that keys send come back through a source.
	if engine.Program.Sends {
		if err := m.attachSent(ctx, engine.Drafts); err != nil {
			m.Abort(err)
			return errors.Join(err, m.journal.Close(ctx, false))
		}
	}

	// This may need an epoch, and so follows that source.
	if err := m.TryMigration(ctx); err != nil {
		return errors.Join(err, m.journal.Close(ctx, true))
	}
	return nil
}

// engineOf returns the settings of the engine that need no look at the store's content.
func engineOf(ctx context.Context, cfg settings.Config, app *anyapp.App, store *backend.Store) actors.Config {
	eventTime := app.EventTime()
	if eventTime != nil && eventTime.Ahead == 0 {
		eventTime.Today = vnode.MillisOf(storehook.Today(ctx))
	}
	return actors.Config{
		App:    app.Adapt(store.Near(), cfg.Log, extension.TesterOf(ctx)),
		Errors: app.Errors, EventTime: eventTime, Backlogs: app.Backlogs(),
		TurnTimeout: min(app.TurnTimeout, settings.LongestTime),
		Outlets:     app.Outputs, Backlog: cfg.Backlog, BacklogBytes: cfg.BacklogBytes,
		Near: store.Near(), Requests: store.Requests,
		Exclusive: cfg.State.Backend != backend.KindObjectStore,
		Instance:  cfg.State.Instance(), Limits: cfg.Limits(app.Sends),
		Epoch: cfg.Epoch, Timeout: cfg.SealTimeout, Retain: cfg.Retain, History: cfg.History,
		PinEvery: cfg.PinEvery, PinsKept: cfg.PinsKept, FeedHistory: cfg.FeedHistory,
		Gap: cfg.RecordGap(), Erasing: erasingOf(cfg), Log: cfg.Log,
	}
}

// find opens the ledger of an open store at its newest record, and adds both steps to the timeline.
func find(
	ctx context.Context, store *backend.Store, objects backend.Objects, id ledger.Identity, line *local.Timeline,
) (*ledger.Ledger, *ledger.Record, error) {
	o := store.Opening()
	line.NoteAt(o.Began, o.Opened, timelinekind.Open, "store %s", o.Place)
	line.NoteAt(o.Opened, o.Probed, timelinekind.Probe, "create-if-absent is honoured")
	began, asked := time.Now(), store.Requests().Total().Asked
	disk := storehook.Journal(ctx, journal.DiskOf(store.Config()))
	if err := journal.CheckLedger(ctx, disk, objects); err != nil {
		return nil, nil, err
	}
	ledger, newest, err := ledger.OpenLedger(ctx, objects, id)
	if err != nil {
		return nil, nil, err
	}
	if err := ledger.CheckEnd(ctx, newest); err != nil {
		return nil, nil, err
	}
	line.Note(began, timelinekind.Find, "record %d: epoch %d of term %d, in %d segments; %d requests",
		newest.Seq, newest.Epoch, newest.Term, len(newest.Segments), store.Requests().Total().Asked-asked)
	return ledger, newest, nil
}

// openJournal opens the journal that the store has, or that the config asks for; nil if there is none.
// It returns the newest record, which may be a new one.
func (m *member) openJournal(
	ctx context.Context, c backend.Config, a admitted,
) (*journal.Writer, *ledger.Record, error) {
	mode, author := journal.ModeOf(c), lifecycle.NewWriter("journal")
	switch {
	case journal.IDOf(a.newest) == 0 && !mode.Takes():
		return nil, a.newest, nil
	case c.Backend != backend.KindLocal:
		newest, err := a.notes.EndReplaced(ctx, a.ledger, author, a.newest)
		return nil, newest, err
	}
	return journal.OpenWriter(ctx, journal.Config{
		Disk: a.notes.Disk, Ledger: a.ledger, Objects: a.notes.Objects, Author: author, Program: a.program, Mode: mode,
		Permit: m.backup.Permit,
	}, a.newest)
}

// tablesOf says where an instance finds the states that are not in memory. If a test has put objects in
// the place of the store's, it reads no file of that.
func tablesOf(ctx context.Context, store *backend.Store, hooked bool) (_ tables.Config, err error) {
	c, test := store.Config(), storehook.TablesOf(ctx)
	cfg := tables.Config{Memory: int64(c.Memory), Tuning: test.Tuning, Disk: test.Disk}
	root, onDisk := c.LocalDir()
	if cfg.Memory == 0 || cfg.Disk != nil || store.Near() && !onDisk {
		return cfg, nil
	}
	if onDisk && !hooked {
		if cfg.Root, err = filepath.Abs(root); err != nil {
			return cfg, err
		}
	}
	dir := tables.Directory(c.CacheDir)
	if dir == "" {
		dir = tables.DefaultDirectory()
	}
	// A store on this machine needs the directory only for scratch tables.
	if err := dir.Check(); err != nil && (c.CacheDir != "" || cfg.Root == "") {
		return cfg, &backend.ConfigError{
			Key: "state.cache_dir", Value: strconv.Quote(string(dir)), Problem: fmt.Sprintf("takes no file (%v)", err),
			Remedy: "set it to a directory on a local disk to which this process may write",
		}
	}
	cfg.Disk, cfg.Dir = tables.NewPacks(dir), string(dir)
	return cfg, nil
}
