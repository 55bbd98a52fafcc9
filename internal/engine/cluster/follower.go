package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// follower is the actor that runs [protocol.FollowerRules]. Every instance has one, also the coordinator's: all that an
// instance knows of the ledger comes through it.
type follower struct {
	process     *local.Process
	watch       *local.Stopwatch
	config      *api.ClusterConfig
	asleep      *Suspension
	plans       *Plans
	peers       *Peers
	elastic     *Elastic
	coordinator *Link
	changes     *Changes
	appTime     *AppTime
	in          Following
	lead        func(rec *backend.Record, report protocol.MemberReport) // tries to begin a term
	rules       *protocol.FollowerRules
	clock       *idleclock.Clock // of began and heard
	began       time.Time
	timer       *time.Timer
	blocked     string          // problem that the coordinator last reported
	withheld    bool            // blocked is not reported yet
	early       *wire.Heartbeat // newest heartbeat of an instance that is not the coordinator by the newest known record
	hints       string          // instance that last named a record unknown here

	outside bool      // this instance is no member and cannot reach the coordinator
	heard   time.Time // time of the last heartbeat of another instance that coordinates
	asked   time.Time // time of the last search for a repair
	polls   int       // number of those searches
	glances bool      // a search that begins now need prove nothing
}

// NewFollower returns the follower of an instance. It calls lead to try to begin a term on a record. Its first message is [BeginFollowing].
func NewFollower(
	here local.Parts, c Parts, in Following, lead func(*backend.Record, protocol.MemberReport),
) actor.Actor {
	clock := idleclock.Of(here.Process.Context())
	clock.Watch(here.Process.Context(), func() time.Time { return c.Wakeups.earliest(c.Time.events) })
	c.Asleep.begin(clock)

	return &follower{
		process:     here.Process,
		watch:       here.Watch,
		config:      c.Config,
		asleep:      c.Asleep,
		plans:       c.Plans,
		peers:       c.Peers,
		elastic:     c.Elastic,
		coordinator: c.Coordinator,
		changes:     c.Changes,
		appTime:     c.Time,
		in:          in,
		lead:        lead,
		clock:       clock,
		began:       clock.Now(),
		heard:       clock.Now(),
	}
}

// Following is what the follower does to the rest of the instance.
type Following interface {
	// Publish passes a new record on.
	Publish(rec *backend.Record, sealed bool)
	// Opened passes an open attempt on.
	Opened(a vnode.Attempt)
	// Amend brings this instance's report up to date.
	Amend(c *protocol.MemberReport)
	// Repeat sends messages again that may have been lost.
	Repeat()
	// Search looks for the newest record of the ledger.
	Search(ctx context.Context) (*backend.Record, error)
	// Glance is Search, but returns the known record if the next one is absent. That takes one request,
	// and proves nothing: the next one may be collected already.
	Glance(ctx context.Context) (*backend.Record, error)
}

// Messages to the follower, besides [wire.Heartbeat].
type (
	// BeginFollowing is the first message.
	BeginFollowing struct {
		Newest *backend.Record // nil for a client
		Role   protocol.Role
		Report protocol.MemberReport
	}
	// Resigned says that this instance coordinates no more.
	Resigned struct {
		Why       error
		Successor *backend.Record
	}
	// Look makes the follower do at once what is due.
	Look struct{}
	// Doubt says that a newer record may exist than the one known.
	Doubt struct{}
	// PublishedRecord was created by the coordinator of this instance.
	PublishedRecord struct{ Rec *backend.Record }
	// HeardRecord was received from another instance.
	HeardRecord struct {
		Rec  *backend.Record
		From vnode.Member
	}

	ticked   struct{}
	searched struct {
		rec     *backend.Record
		began   time.Time
		glanced bool
	}
	called struct {
		who      vnode.Member
		answered bool
	}
)

// lookForRepair is the time between two searches of the ledger while an operator may write to it.
const lookForRepair = 3 * time.Second

// followerTick is the time between two checks of what is due.
const followerTick = 100 * time.Millisecond

func (f *follower) Receive(ctx actor.Context) {
	f.clock.Leave()
	if f.rules != nil {
		f.rules.Clock(f.now())
	}

	switch m := ctx.Message().(type) {
	case BeginFollowing:
		var effects []protocol.FollowerEffect
		f.rules, effects = protocol.NewFollowerRules(f.process.Self(), m.Role, m.Report, m.Newest, f.now())
		f.carry(ctx, effects)
		f.arm(ctx)
	case ticked:
		if f.asleep.tick() && f.peers.Clustered() && !f.process.Client() {
			f.carry(ctx, f.rules.Doubt())
		}
		if time.Since(f.asked) >= lookForRepair && f.process.Problems().RepairExpected() {
			f.poll(ctx)
		}
		if f.withheld {
			f.reportBlocked(f.blocked)
		}
		f.look(ctx)
		f.in.Repeat()
		f.arm(ctx)
	case Look:
		f.look(ctx)
	case Doubt:
		f.carry(ctx, f.rules.Doubt())
	case PublishedRecord:
		f.process.Problems().Fine(FindRecord)
		f.carry(ctx, f.rules.Learn(m.Rec))
	case Resigned:
		f.carry(ctx, f.rules.Resigned(m.Why, m.Successor))
	case HeardRecord:
		f.hints = m.From.Instance
		f.carry(ctx, f.rules.Heard(m.From, m.Rec))
	case wire.Heartbeat:
		f.hear(ctx, m)
	case searched:
		f.carry(ctx, f.rules.Searched(m.rec))
		if m.rec != nil && !m.glanced {
			f.asleep.searched(m.began)
			f.process.TellNews()
		}
		f.reportAstray()
	case called:
		f.carry(ctx, f.rules.Called(m.who, m.answered))
	case *actor.Stopping:
		if f.timer != nil {
			f.timer.Stop()
		}
	}
}

// poll looks for the record of an operator. An idle app of entities pays for nothing else, so of three
// polls of a coordinator two only glance.
func (f *follower) poll(ctx actor.Context) {
	f.asked = time.Now()
	f.polls++
	f.glances = f.polls%3 != 0 && f.coordinator.Leads() && f.asleep.Current() && !f.rules.Behind()
	f.carry(ctx, f.rules.Doubt())
	f.glances = false
}

// hear takes a heartbeat. A new coordinator may send one before the record that begins its term is known here: its newest
// heartbeat is kept until then.
func (f *follower) hear(ctx actor.Context, beat wire.Heartbeat) {
	if !f.rules.IsCoordinator(beat.From, beat.Term) {
		f.early = &beat
		f.hints = beat.From.Instance
		f.carry(ctx, f.rules.Hint(beat.Seq))
		return
	}

	f.heard = f.clock.Now()
	f.process.Problems().Fine(hearCoordinator)
	if !f.rules.Behind() {
		f.process.Problems().Fine(FindRecord) // no other search may follow the one that failed
	}

	f.reportBlocked(beat.Blocked)
	f.plans.told(beat)
	f.coordinator.repeatFailure(beat.Attempt)
	if beat.Paced {
		f.coordinator.recordPaced()
	}
	if beat.Relays {
		f.watch.Relays(beat.Attempt)
	}
	f.appTime.heldBy.Store(new(beat.HeldBy))

	f.carry(ctx, f.rules.Opened(beat.Attempt, beat.Seq, beat.AtWork))
}

// hearEarly takes the heartbeat that was kept, if its sender has become the coordinator.
func (f *follower) hearEarly(ctx actor.Context) {
	if beat := f.early; beat != nil && f.rules.IsCoordinator(beat.From, beat.Term) {
		f.early = nil
		f.hear(ctx, *beat)
	}
}

// reportAstray reports a problem while another instance names a record that is not in this store.
func (f *follower) reportAstray() {
	if seq := f.rules.MissingRecord(); seq > 0 {
		f.process.Problems().Failed(api.ProblemStore, shareStore, fmt.Errorf(
			"instance %s speaks of record %d, which is not in this store: "+
				"it uses a copy of the store, or this instance does", f.hints, seq))
	} else {
		f.process.Problems().Fine(shareStore)
	}
}

const shareStore = "share one store with the other members"

// look does what is due.
func (f *follower) look(ctx actor.Context) {
	f.rules.Wants(f.changes.Changed() > 0)
	missed, ended := f.elastic.unreachableMembers()
	protocol.RecordEnded(f.rules, ended)
	f.carry(ctx, f.rules.Say(func(report *protocol.MemberReport) {
		report.Unreachable = missed
		f.in.Amend(report)
	}))
	f.carry(ctx, f.rules.Tick(f.now()))

	f.reportOutside(f.rules.Outside())
	f.reportSilence()
}

// reportSilence reports a problem while another instance coordinates and is silent.
func (f *follower) reportSilence() {
	switch leader := f.coordinator.leaderOr(f.config.Merger); {
	case !f.peers.Clustered() || leader == "":
	case leader == f.process.Self().Instance:
		f.heard = f.clock.Now()
		f.process.Problems().Fine(hearCoordinator)
	case f.clock.Since(f.heard) > local.TellAfter:
		f.process.Problems().Failed(api.ProblemMember, hearCoordinator,
			fmt.Errorf("instance %s coordinates and is silent: no epoch is sealed without it", leader))
	}
}

const hearCoordinator = "hear the coordinator"

// reportOutside reports a problem while this instance is no member and cannot reach the coordinator
// that could admit it.
func (f *follower) reportOutside(err error) {
	switch {
	case err != nil:
		f.process.Problems().Failed(api.ProblemMember, beAdmitted, err)
	case f.outside:
		f.process.Problems().Fine(beAdmitted)
	}
	f.outside = err != nil
}

const beAdmitted = "be admitted by who coordinates"

// reportBlocked reports a problem of the coordinator as one of this instance too.
func (f *follower) reportBlocked(why string) {
	// The program is about to attach the sources of its notes.
	f.withheld = why != "" && f.process.JournalWriter() != nil && f.now() < local.TellAfter
	switch {
	case why == "" && f.blocked != "":
		f.process.Problems().Fine(gatherMembers)
	case why != "" && !f.withheld:
		f.process.Problems().Failed(api.ProblemSeal, gatherMembers, errors.New(why))
	}
	f.blocked = why
}

func (f *follower) now() time.Duration { return f.clock.Since(f.began) }

func (f *follower) arm(ctx actor.Context) {
	root, self := ctx.ActorSystem().Root, ctx.Self()
	f.timer = time.AfterFunc(followerTick, func() {
		f.clock.Wait(f.process.Context())
		root.Send(self, ticked{})
	})
}

const gatherMembers = "gather what an epoch needs"

// FindRecord names the problem of an instance that cannot read or use the newest record.
const FindRecord = local.FindRecord

func (f *follower) carry(ctx actor.Context, effects []protocol.FollowerEffect) {
	root, self := ctx.ActorSystem().Root, ctx.Self()
	for _, e := range effects {
		switch {
		case e.Publish != nil:
			f.in.Publish(e.Publish, e.Sealed)
			if e.Sealed && f.changes.Changed() > 0 {
				f.coordinator.Tell(wire.Want{})
			}
			f.hearEarly(ctx)
		case e.Lead != nil:
			f.lead(e.Lead, *e.Report)
		case e.Left:
			f.elastic.leftCluster()
		case e.Open != nil:
			f.in.Opened(*e.Open)
		case e.Report != nil:
			f.coordinator.Tell(*e.Report)
		case e.Call != nil:
			f.process.Background(func(bg context.Context) {
				who, answered := f.peers.call(bg, *e.Call)
				root.Send(self, called{who, answered})
			})
		case e.Search:
			search := f.in.Search
			glances := f.glances
			if glances {
				search = f.in.Glance
			}
			f.process.Background(func(bg context.Context) {
				began := time.Now()
				end := f.process.Problems().Slow(api.ProblemStore, FindRecord, local.ErrStoreSilent)
				rec, err := search(bg)
				end()

				f.process.StopIfOutdated(FindRecord, err)
				if err != nil {
					f.process.Problems().Failed(api.ProblemStore, FindRecord, err)
				} else {
					f.process.Problems().Fine(FindRecord)
				}
				root.Send(self, searched{rec, began, glances})
			})
		case e.Stop != nil:
			f.process.Stop(e.Stop)
		}
	}
}
