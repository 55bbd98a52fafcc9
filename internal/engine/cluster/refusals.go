package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// refusalLasts is how long a refusal counts without another. A reset of the connection may overtake the reason, so not every dial brings one.
const refusalLasts = 15 * time.Second

// outvotedFor is how long a coordinator that most members refuse leaves nobody out, so that they replace it first: once they are no members,
// its refusal would bar them. If they do not, they refuse each other too, and it goes on without them.
const outvotedFor = 12 * time.Second

// refusals holds the members that answer this instance with a refusal. They are alive, so it must not take their vnodes (I15). It is a pure
// state machine.
type refusals map[vnode.Member]refusal

type refusal struct {
	why error
	at  time.Time
}

// dialed takes the outcome of the last dial of a member's address.
func (r refusals) dialed(m vnode.Member, err error, now time.Time) {
	switch {
	case showsLife(err):
		r[m] = refusal{err, now}
	case err == nil || errors.Is(err, syscall.ECONNREFUSED):
		delete(r, m)
	}
}

// showsLife reports whether an error is a refusal that a running member gives. Other refusals come from a process that is suspended, or
// that has only taken the address of a member.
func showsLife(err error) bool {
	e, refused := errors.AsType[*remote.RefusedError](err)
	if !refused {
		return false
	}
	if e.Kind == refusalkind.ByCheck {
		return !strings.HasSuffix(e.Reason, errStarting.Error()) && !strings.HasSuffix(e.Reason, needOneURL)
	}
	kinds := []string{refusalkind.TLS, refusalkind.Certificate, refusalkind.Cluster, refusalkind.Format}
	return slices.Contains(kinds, e.Kind)
}

// refusedForStore reports whether an error is the refusal of a process with another store.
func refusedForStore(err error) bool {
	e, refused := errors.AsType[*remote.RefusedError](err)
	return refused && strings.HasSuffix(e.Reason, needOneURL)
}

// outvote returns an error if this instance may not begin a term on a record. A refusal looks the same from both ends, so the members
// are counted: those that refuse against those that are with it. In a tie, the coordinator's side wins.
func (r refusals) outvote(rec *ledger.Record, with func(instance string) bool, now time.Time) error {
	members := rec.Assignment.Members
	maps.DeleteFunc(r, func(m vnode.Member, x refusal) bool {
		return now.Sub(x.at) > refusalLasts || !slices.Contains(members, m)
	})
	if len(r) == 0 {
		return nil
	}
	friends := 0
	var one vnode.Member
	for _, m := range members {
		if _, refuses := r[m]; refuses {
			one = m
		} else if with(m.Instance) {
			friends++
		}
	}
	if _, leads := r[rec.Coordinator]; friends > len(r) || friends == len(r) && !leads {
		return nil
	}
	return fmt.Errorf("%d of %d members refuse this instance, so it takes nothing over: at %s, %w: "+
		"give it their release, certificate authority and settings, or stop what runs at their addresses", len(r), len(members), one.Address, r[one].why)
}
