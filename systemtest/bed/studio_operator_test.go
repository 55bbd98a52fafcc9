//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/saga"
)

// workFrame begins each frame with a packet of package workers.
const workFrame = "\x06\xa1\x18\x22"

// operate does one thing that a user, an operator or a fault may do to a studio.
func (s *studio) operate() {
	if s.ordinary {
		s.stopAny()
		s.room.passDay()
		return
	}
	actions := []func(){
		s.stopAny, s.cancelInFailover, s.cancelInFailover, s.orderAny, s.pauseAWhile,
		s.killAny, s.changeTerms, s.closeOne, s.deployVersion,
	}
	if s.calm {
		s.net.Lose(workFrame, s.plan.draw(3))
	} else {
		s.net.Lose(workFrame, oneOf(s.plan, 0, 3, 40)) // the most delay a hello beyond the wait for it
		actions = append(actions, s.stopWhileLost, s.stopWhileLost, s.closeAtOnce, s.deployField, s.outage)
		for range s.plan.draw(3) {
			s.fault()
		}
	}
	oneOf(s.plan, actions...)()
}

func (s *studio) stopAny() {
	film := oneOf(s.plan, s.films...)
	s.stopFilm(film.callType, film.id)
}

func (s *studio) stopFilm(callType, id string) {
	s.count("stops of "+callType, 1)
	switch callType {
	case "shoot":
		direct(s, id, cancelScene{})
	case "stunt":
		direct(s, id, stopStunt{})
	default:
		s.insist("a saga is cancelled", func(ctx context.Context, in *entity.Instance[studioKinds]) error {
			if err := entity.Tell(ctx, in, id, saga.Cancel[Gala]{}); sheaf.Refusal(err) == nil {
				return err
			}
			return nil // it has ended
		})
	}
}

// longTake returns an attempt that runs and is of no saga, if possible one that hangs; nil for none.
func (s *studio) longTake() (found *filmTake) {
	for _, x := range s.takes.live() {
		if x.callType != "gala" && x.plot.Scene == 0 && (found == nil || x.plot.Hangs) {
			found = x
		}
	}
	return found
}

// cancelInFailover kills the coordinator before it has passed a cancellation on.
func (s *studio) cancelInFailover() {
	x := s.longTake()
	if x == nil {
		return
	}
	s.count("cancellations in a failover", 1)
	s.net.Lose(workFrame, 2)
	s.stopFilm(x.callType, x.plot.Film)
	s.kill(s.leader())
	if !s.calm {
		return
	}
	s.await("all members run", s.whole)
	select {
	case <-x.ctx.Done():
	case <-time.After(3 * time.Second):
		s.failf("cancelling has not reached the member: %s on %s", x.plot.id(), x.by.p.name)
	}
}

// stopWhileLost stops a saga or a step whose attempt runs on a member that is cut off, and later returns.
func (s *studio) stopWhileLost() {
	// The call is new, since an inherited one would wait for the term before anyway.
	film := production{fmt.Sprint("f", len(s.films)), oneOf(s.plan, "gala", "stunt"), 1}
	s.films = append(s.films, film)
	if p := (plot{Film: film.id, Hangs: true}); film.callType == "gala" {
		direct(s, film.id, saga.Start[Gala]{Input: Gala{Plot: p}})
	} else {
		direct(s, film.id, sendStunt{dareStunt{Plot: p}})
	}
	<-time.After(500 * time.Millisecond)

	// The stop comes second, since an abort that reached the member would end the attempt.
	var cutOff time.Duration
	for _, x := range s.takes.live() {
		if x.plot.Film == film.id {
			s.count("stops of lost attempts", 1)
			s.tracef("ISOLATE %s", x.by.p.name)
			cutOff = oneOf(s.plan, 4*time.Second, 6*time.Second)
			time.AfterFunc(cutOff, s.net.Isolate(x.by.p.id))
		}
	}
	healed := time.After(cutOff)
	s.stopFilm(film.callType, film.id)
	<-healed
}

// orderAny fails or drops a call, or aborts a command that waits for one.
func (s *studio) orderAny() {
	all, _ := s.sealedWork()
	all = slices.DeleteFunc(all, func(x pending.Item) bool { return strings.HasPrefix(x.Name, "undo") })
	if len(all) == 0 {
		return
	}
	x := oneOf(s.chance, all...)
	_, film, _ := strings.Cut(x.Key, "/")
	s.takes.recordOrder(film)
	s.tracef("ORDER for %s of %s", x.Type(), x.Key)
	s.amend("orders", func(n *ledger.Record) (err error) {
		if x.Sort() == pending.Holding {
			_, err = agenda.OrderHolder(n, &x, steer.Abort, "an operator has aborted it")
		} else {
			_, err = agenda.Order(n, &x, oneOf(s.chance, "", "an operator has failed it"))
		}
		return err
	})
	if s.plan.draw(2) == 0 {
		s.kill(s.leader())
	}
}

func (s *studio) pauseAWhile() {
	s.tracef("PAUSE")
	s.amend("pause-calls", func(n *ledger.Record) error {
		n.Steering.Pause(steer.Pause{Type: steer.AllTypes, Why: "sheaf pause-calls"})
		return nil
	})
	oneOf(s.plan, s.stopAny, s.changeTerms, func() { s.plan.pause(s.over, 2*time.Second) })()
	s.amend("resume-calls", func(n *ledger.Record) error {
		agenda.Resume(n, steer.AllTypes)
		return nil
	})
}

// leader returns the newest process of the member that coordinates; nil if that is not known.
func (s *studio) leader() *process {
	if rec := newestIn(s.place); rec != nil {
		return s.processOf(rec.Coordinator.Instance)
	}
	return nil
}

func (s *studio) kill(p *process) {
	if p != nil {
		s.count("kills", 1)
		s.tracef("KILL %s", p.name)
		s.takes.recordKill(p)
		p.crash()
	}
}

func (s *studio) killAny() { s.kill(s.processOf(oneOf(s.plan, s.members...))) }

// changeTerms does that twice, within the time of a long attempt.
func (s *studio) changeTerms() {
	s.kill(s.leader())
	s.await("all members run", s.whole)
	s.kill(s.leader())
}

// closeOne closes a member without a deadline, with a short one, or with one that has passed.
func (s *studio) closeOne() {
	p := s.processOf(oneOf(s.plan, s.members...))
	if p == nil || !p.running() || !s.elastic && len(s.members) > 1 {
		return
	}
	ctx := p.ctx
	if s.plan.draw(2) == 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, oneOf(s.plan, 0, time.Second))
		defer cancel()
		s.takes.recordKill(p)
	}
	s.count("closes", 1)
	s.tracef("CLOSE %s", p.name)
	hangs := time.AfterFunc(patience, func() {
		s.failf("the Close of %s has no end", p.name)
		p.crash()
	})
	defer hangs.Stop()
	p.tracef("closed: %v", p.instance().Close(ctx))
}

func (s *studio) closeAtOnce() {
	s.count("closes of all", 1)
	s.tracef("CLOSE all")
	s.stopAll((*process).terminate)
	s.startAll()
}

// deployField rolls out a program without PerMember, or takes that back.
func (s *studio) deployField() {
	s.count("deploys of the field", 1)
	s.central.Store(!s.central.Load())
	s.replaceAll(s.version())
}

// deployVersion rolls out version 1, or takes it back if it has no migration.
func (s *studio) deployVersion() {
	s.count("deploys of a version", 1)
	if s.migrates {
		s.replaceAll(1)
	} else {
		s.replaceAll(1 - s.version())
	}
}

func (s *studio) replaceAll(version int) {
	s.tracef("DEPLOY version %d, without PerMember: %v", version, s.central.Load())
	s.mend()
	s.mu.Lock()
	for _, id := range s.members {
		s.settings[id] = settings{version: version}
	}
	s.mu.Unlock()
	if !s.elastic {
		s.closeAtOnce()
		return
	}
	for _, id := range s.members {
		if p := s.processOf(id); p != nil {
			p.terminate()
			<-p.done
		}
		s.await("the member is back", func() bool { return s.processOf(id).running() })
	}
}

// outage lets outcomes gather on their members.
func (s *studio) outage() {
	s.count("outages", 1)
	s.tracef("OUTAGE")
	defer s.fillStore()()
	s.plan.pause(s.over, 4*time.Second)
}
