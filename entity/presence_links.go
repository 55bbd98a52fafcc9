package entity

import (
	"bytes"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file moves presences between connections, and ends them (I36). That runs no method, so it
// waits for no holder, no draft and no fix.

// resumes reports whether a command is a join whose key and visit a presence has.
func (v *visit) resumes(c *encoded) bool { return c.Joins() && v.presenceFor(*c) != nil }

// presenceFor returns the presence that a join resumes, or nil.
func (v *visit) presenceFor(join encoded) *work.Item {
	return v.work.PresenceByKey(pending.ParseGuest(join.Guest).Key, func(stored []byte) bool {
		return bytes.Equal(stored, join.body) || v.hasEqualVisit(join, stored)
	})
}

// hasEqualVisit compares the visit of a join with a stored one as this release reads them, after their migrations.
func (v *visit) hasEqualVisit(join encoded, stored []byte) bool {
	part, err := v.list.named(v.key, join.name)
	if err != nil {
		return false
	}
	j, err := part.decode(v.key, join, v.host.Settings().Version)
	decoded, isJoin := j.runnable.(anyJoining)
	return err == nil && isJoin && decoded.hasVisit(stored)
}

// relink gives a presence the link of such a join, and returns its id.
func (v *visit) relink(join *encoded) string {
	presence := v.presenceFor(*join)
	v.work.Relink(presence, pending.ParseGuest(join.Guest).Link)
	return presence.Guest().ID
}

// resumePresence takes such a join that has just arrived.
func (v *visit) resumePresence(join *encoded) { sheaf.Answer(v.turn, v.relink(join)) }

// resumesQueued reports whether the first item was such a join, which it has then ended. An earlier try of its client
// has waited for the same holder, and has begun the presence, perhaps on a member that is lost by now.
func (v *visit) resumesQueued(p *work.Item) bool {
	if !p.IsQueued() || !v.list.visits {
		return false
	}
	join := commandOf(p, v.key)
	if !v.resumes(&join) {
		return false
	}
	ids, _ := vnode.AnswerCodec[string]() // a text always has one, and can be encoded
	reply, _ := ids.Append(nil, new(v.relink(&join)))
	v.host.Conclude(p.Wait().Claim, reply, nil)
	v.work.End(p.Ref())
	return true
}

// disconnect ends the presence with a link, or all those of a host. The order for a link that was resumed since, or
// that has ended, finds nothing.
func (v *visit) disconnect(linkOrHost string) {
	isMeant := func(link pending.Link) bool { return string(link) == linkOrHost || string(link.Host()) == linkOrHost }

	// The answer to such a join was lost, so its member would never end it again.
	hasJoins := false
	for join := v.work.QueuedJoin(isMeant); join != nil; join = v.work.QueuedJoin(isMeant) {
		v.turnAway(join, ErrPresenceLost)
		hasJoins = true
	}

	switch hasEnded := v.work.Disconnect(func(p *work.Item) bool { return isMeant(p.Link()) }, v.moment()); {
	case hasEnded && v.work.IsHeld():
		v.planHolder() // one that only sleeps now has a warning ahead
	case hasEnded:
		v.host.Continue(v.key)
	case !hasJoins:
		v.leave()
	}
}

// tellHosts tells the coordinator if the turn has changed the set of members on which the entity has presences.
func (v *visit) tellHosts() {
	if hosts, hasChanged := v.work.NewHosts(); hasChanged {
		v.tell(notice{OfPresences: true, Hosts: hosts})
	}
}
