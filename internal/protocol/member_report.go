package protocol

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/vnode"
)

// Cluster is the configuration that all members must agree on, and the first report of this one.
type Cluster struct {
	Report MemberReport
	Placement
	Program ledger.Program // version and types of this instance's app
	// highest number of a floor that is known to be in the store; see [CoordinatorRules.FloorStored]
	Floor uint64
	Level int // an older format at which a test holds the store; 0 in a program

	// Dated is the last record of a coordinator, if only tools and journals have written since, and sealed
	// nothing. It may be nil. The savepoint before a higher version keeps it, since a search by time trusts
	// no other writer's clock.
	Dated *ledger.Record
	// HasNotes says that the journal has replies which no epoch has sealed.
	HasNotes bool
}

// Placement says which instances may be members, and how the members share the vnodes.
type Placement struct {
	// Static, if not nil, lists the ids of the members of a static cluster in ascending order. Each owns the vnodes that it
	// claims, and an absent member is awaited. If Static is nil, every instance may join, and the members have equal shares.
	Static   []string
	ByZone   bool          // failure domains have equal shares
	Settle   time.Duration // time that a planned move waits for more members to come or go; recovery from a crash never waits
	Patience time.Duration // longest time that a planned move waits for the new owners to load their vnodes
}

// admits reports whether an instance may be a member.
func (p Placement) admits(id string) bool { return p.Static == nil || slices.Contains(p.Static, id) }

// MemberReport is what a member reports to the coordinator. An instance that is not a member asks with it to become one.
type MemberReport struct {
	From vnode.Member
	// Supersedes is the incarnation that the newest record names under the same id, and that did not answer; zero if there is
	// none. If a record has named another incarnation since, the report is void. So two processes with one id do not replace each
	// other for ever.
	Supersedes uuid.UUID
	// Announced is an epoch: From has written an announcement of itself next to the segments of that epoch.
	Announced vnode.Epoch
	// Since is the version of the assignment with which the Supersedes incarnation joined. Without it, when two processes that
	// cannot reach each other alternate, an old report would become valid again each time the other process is named again.
	Since uint64
	Claim placement.Claim // vnodes that this member claims, in a static cluster

	Zone            string
	Weight          uint32
	Leaving         bool
	Offers          []SourceLog    // sources that this member can read, by name
	FinishedSources []string       // not used: every source whose last reader leaves stays at its cut
	Unreachable     []vnode.Member // current members that this one cannot reach
	Prepared        PlanID         // newest plan for which this member has loaded the vnodes that move to it

	Quiet    map[string]uint64 // sources whose readers have waited for [EventTime.Idle] at the end of their logs, with that position
	Repaired uint64            // newest repair that this member knew when it listed its offers

	// Passing lists the quiet sources that have passed records which are no events, so that their cuts may lie after that position.
	Passing []string `cbor:",omitempty"`

	// Reached is the earliest time that the sources which it reads could name in their cuts; 0 if none has any.
	Reached vnode.Millis `cbor:",omitempty"`
	// Reopens lists the offers whose end an earlier run has sealed, and which are to be read again.
	Reopens []string `cbor:",omitempty"`
	// ReopensAt is the version of the assignment in which it has seen those ends. A later end is not taken back.
	ReopensAt uint64 `cbor:",omitempty"`

	Misreads []string `cbor:",omitempty"` // outputs that this member, of a newer version, lacks or has with other types
	// Storeless lists the instances that cannot use the store: this one, or others while this one can.
	Storeless []vnode.Member `cbor:",omitempty"`
	// Refused says that the members are alive and refuse connections with this instance.
	Refused bool `cbor:",omitempty"`
	// Edition counts the changes of the report, so that a late one does not replace a newer one.
	Edition uint64 `cbor:",omitempty"`
	// Slow says that this instance holds up the others, and is to own nothing if they can do without it.
	Slow bool `cbor:",omitempty"`
}

// storeless reports whether the sender cannot use the store.
func (m MemberReport) storeless() bool { return slices.Contains(m.Storeless, m.From) }

// barred reports whether the sender must not begin a term: it would take the vnodes from members that are well (I15).
func (m MemberReport) barred() bool { return m.Refused || m.storeless() }

// misses reports whether the sender cannot count on another member.
func (m MemberReport) misses(other vnode.Member) bool {
	return slices.Contains(m.Unreachable, other) || other != m.From && slices.Contains(m.Storeless, other)
}

// reads reports whether a member can read the log of a source.
func (m MemberReport) reads(s vnode.SourceOwner) bool {
	return slices.Contains(m.Offers, SourceLog{s.Source, s.Log})
}

// same reports whether two reports say the same. An idle instance asks that twenty times a second.
func (m *MemberReport) same(o *MemberReport) bool {
	return m.From == o.From && m.Supersedes == o.Supersedes && m.Announced == o.Announced && m.Since == o.Since &&
		m.Zone == o.Zone && m.Weight == o.Weight && m.Leaving == o.Leaving && m.Prepared == o.Prepared &&
		slices.Equal(m.Offers, o.Offers) && slices.Equal(m.FinishedSources, o.FinishedSources) && slices.Equal(m.Unreachable, o.Unreachable) &&
		maps.Equal(m.Quiet, o.Quiet) && slices.Equal(m.Passing, o.Passing) && m.Repaired == o.Repaired && slices.Equal(m.Misreads, o.Misreads) &&
		slices.Equal(m.Storeless, o.Storeless) && m.Refused == o.Refused && m.Edition == o.Edition &&
		m.Reached == o.Reached && slices.Equal(m.Reopens, o.Reopens) && m.ReopensAt == o.ReopensAt &&
		m.Slow == o.Slow && (m.Claim == o.Claim || reflect.DeepEqual(m.Claim, o.Claim))
}

// AbsentError lists members without a report yet. The first assignment waits for them.
type AbsentError struct{ Members []string }

func (e *AbsentError) Error() string {
	return "these members have not come yet: " + strings.Join(e.Members, ", ")
}
