package lead

import (
	"context"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/protocol"
)

// announcements are those that the coordinator has read, of instances outside the assignment. Only the coordinator's actor
// uses them.
type announcements struct {
	read map[uuid.UUID]bool // key: incarnation; false while the announcement is being read
}

// maxAnnouncements is how many announcements are remembered. After that all are forgotten, and read again when needed.
const maxAnnouncements = 1024

// begin reports whether an announcement is known to exist, and whether the caller must read it now.
func (a *announcements) begin(incarnation uuid.UUID) (known, read bool) {
	done, begun := a.read[incarnation]
	if !begun {
		if a.read == nil || len(a.read) >= maxAnnouncements {
			a.read = map[uuid.UUID]bool{}
		}
		a.read[incarnation] = false
	}
	return done, !begun
}

// end records whether an announcement was found. If it was not, the next report of the instance starts another search.
func (a *announcements) end(incarnation uuid.UUID, found bool) {
	if found {
		a.read[incarnation] = true
	} else {
		delete(a.read, incarnation)
	}
}

// reported takes a member's report. If the assignment does not name the sender, the report counts only once the sender's
// announcement has been read in this store.
func (c *coordinator) reported(ctx actor.Context, m protocol.MemberReport) {
	if inForce, _ := c.newest.Assignment.InForce(m.From.Instance); inForce == m.From || c.process.Self() == m.From {
		c.carry(ctx, c.rules.Report(m))
		return
	}
	known, read := c.announcements.begin(m.From.Incarnation)
	if known {
		c.carry(ctx, c.rules.Report(m))
	}
	if !read {
		return
	}
	root, self := ctx.ActorSystem().Root, ctx.Self()
	c.process.Background(func(bg context.Context) {
		found, err := c.ledger.Announced(bg, m.Announced, m.From.Incarnation)
		root.Send(self, announcement{m, found, err})
	})
}

// announced continues with a report after the search for its announcement.
func (c *coordinator) announced(ctx actor.Context, a announcement) {
	c.announcements.end(a.report.From.Incarnation, a.found)
	switch {
	case a.found:
		c.carry(ctx, c.rules.Report(a.report))
	case a.err == nil:
		c.in.unannounced(a.report.From, a.report.Announced)
	}
}
