//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/saga"
)

// TestMembersMakeCallsRight runs calls, steps and sagas with PerMember, while they are cancelled, and
// members fail, close and are deployed (I30). It checks that:
//
//   - Done runs once, with the result and the reports of one attempt;
//   - no undoing begins while an attempt is within its Timeout;
//   - in a calm studio no limit is passed, only the attempts of killed members are repeated, and
//     cancelling reaches the member;
//   - on ordinary days, with a broken member, deploys, evictions and silences, no job is repeated without
//     need, or waits beside a free slot;
//   - with a Heartbeat, a silent attempt ends neither sooner nor later than that;
//   - in the end no slot is taken.
func TestMembersMakeCallsRight(t *testing.T) { campaign(t, runStudio) }

const (
	takeTimeout   = 8 * time.Second
	takeHeartbeat = takeTimeout / 2
)

// studio is a schedule of calls on every member. Only its operator uses the fields that change.
type studio struct {
	*stage
	takes *filmTakes

	// In a calm studio all programs have PerMember, and no member is left out while it runs.
	calm     bool
	ordinary bool // it has the days of studio_days_test.go instead of faults
	room     *cuttingRoom
	migrates bool // version 1 converts requests; or else it can be taken back
	shared   entity.CallLimits
	slots    map[string]int // by member
	central  atomic.Bool    // the next programs lack PerMember

	films    []production
	commands int
}

// production is what was asked of one entity.
type production struct {
	id, callType string
	scenes       int
}

func runStudio(w *world) {
	s := newStudio(w)
	s.startMembers()
	for range 3 + s.plan.draw(3) {
		if s.calm {
			s.await("all members run", s.whole)
		}
		for range 1 + s.plan.draw(4) {
			s.produce()
		}
		s.plan.pause(s.over, oneOf(s.plan, 5*time.Millisecond, 100*time.Millisecond, time.Second))
		if !s.failed() {
			s.operate()
		}
	}
	s.heal()
	s.audit()
	s.end()
	s.stopAll((*process).crash)
	s.running.Wait()
	s.visitors.Wait()
}

func newStudio(w *world) *studio {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("studio", oneOf(w.plan, 2, 3, 3, 3))
	s := &studio{stage: r.first, calm: w.plan.draw(2) == 0, migrates: w.plan.draw(2) == 0, slots: map[string]int{}}
	s.elastic = w.plan.draw(5) > 0
	if w.plan.draw(10) == 0 && !leftOut(journals.name) || askedFor(journals.name) {
		journals.add(r)
	}
	s.ordinary = !s.calm && s.elastic && !r.journals && (w.seed%2 == 0 && !leftOut("days") || askedFor("days"))
	s.room = &cuttingRoom{studio: s, cuts: map[string]*filmCut{}}
	s.vnodes = 3
	s.limits = backend.Limits{} // the drawn ones have no room for a large result
	if s.calm || s.ordinary {
		s.loss = 0
	}
	s.takes = &filmTakes{
		studio: s, byCall: map[string][]*filmTake{}, ordered: map[string]bool{}, killed: map[*process]bool{},
	}

	s.shared = entity.CallLimits{
		Timeout: takeTimeout, Parallel: oneOf(w.plan, 2, 4, 100), PerGroup: oneOf(w.plan, 0, 0, 2),
		GiveUpAfter: oneOf(w.plan, 0, 0, 5*time.Second), AcrossVersions: w.plan.draw(3) > 0,
	}
	if w.seed%3 == 0 && !leftOut("heartbeats") || askedFor("heartbeats") {
		s.shared.Heartbeat = takeHeartbeat
	}
	for _, id := range s.members {
		s.slots[id] = w.plan.draw(4)
	}
	s.slots[oneOf(w.plan, s.members...)]++
	s.program = s.newCrew
	s.tracef("calm: %v, migrates: %v, journal: %v, slots %v, %+v", s.calm, s.migrates, r.journals, s.slots, s.shared)
	return s
}

func (s *studio) newCrew(p *process) program {
	c := &filmCrew{job: s.newJob(p).(*job), studio: s, limits: s.shared}
	if !s.central.Load() {
		c.limits.PerMember = new(s.slots[p.id])
	}
	return c
}

// produce draws the work of one more entity.
func (s *studio) produce() {
	film := production{fmt.Sprint("f", len(s.films)), oneOf(s.plan, "shoot", "shoot", "stunt", "gala"), 1}
	p := plot{
		Film: film.id, Takes: oneOf(s.plan, 0, 50*time.Millisecond, time.Second, 3*time.Second),
		Fails: oneOf(s.plan, 0, 0, 0, 1, 2), Hangs: s.plan.draw(4) == 0, Refused: s.plan.draw(8) == 0,
		Padding: strings.Repeat("x", oneOf(s.plan, 0, 2<<10)),
	}
	if !s.calm && s.plan.draw(30) == 0 && !s.ordinary {
		p.Kills = 3
	}

	switch film.callType {
	case "gala":
		direct(s, film.id, saga.Start[Gala]{Input: Gala{Plot: p}})
	case "stunt":
		direct(s, film.id, sendStunt{dareStunt{p, oneOf(s.plan, 0, 0, 2*time.Second), s.plan.draw(4) == 0}})
	default:
		switch s.plan.draw(24) {
		case 0:
			film.scenes = pending.Crowd + 6
			p = plot{Film: film.id, Takes: 20 * time.Millisecond}
		case 1:
			p.Bytes = 509 << 10 // with its request, nearly the most
		case 2, 3, 4, 5:
			film.scenes = 4
		case 6, 7, 8, 9:
			p.Frames = 3
		}
		direct(s, film.id, shootScenes{p, film.scenes})
	}
	s.films = append(s.films, film)
}

// direct gives an entity a command once, through any member.
func direct[S any, C entity.Command[S]](s *studio, id string, c C) {
	s.commands++
	once := sheaf.Once{ID: fmt.Sprint(s.commands), Keep: time.Hour}
	s.tracef("TELL %s %T", id, c)
	s.insist("a command is taken", func(ctx context.Context, in *entity.Instance[studioKinds]) error {
		return entity.TellOnce(ctx, in, once, id, c)
	})
}

// insist repeats a request until a member has answered it.
func (s *studio) insist(what string, request func(context.Context, *entity.Instance[studioKinds]) error) {
	s.await(what, func() bool {
		all := s.opened()
		if len(all) == 0 {
			return false
		}
		p := oneOf(s.chance, all...)
		ctx, cancel := context.WithTimeout(p.ctx, 2*time.Second)
		defer cancel()
		err := request(ctx, p.program.(*filmCrew).films)
		if err != nil {
			p.tracef("until %s: %.200v", what, err)
		}
		return err == nil
	})
}

// sealedWork returns what is pending in the store, apart from timers; false if it cannot be read now.
func (s *studio) sealedWork() (all []pending.Item, read bool) {
	rec := newestIn(s.place)
	if rec == nil {
		return nil, false
	}
	scanner := scan.Scanner{Objects: s.place}
	err := scanner.Scan(context.Background(), rec, func(x *pending.Item) error {
		if x.Sort() == pending.Call || x.Sort() == pending.Holding {
			all = append(all, *x)
		}
		return nil
	})
	return all, err == nil
}

// audit waits for the end of all work, and checks what the entities have got.
func (s *studio) audit() {
	isBusy := func(c api.CallStatus) bool { return c.Waiting+c.Running+c.RunningHere > 0 }
	hasWork := func(p *process) bool { return slices.ContainsFunc(p.instance().Status().Calls, isBusy) }
	resumed := time.Now()
	s.await("all calls have ended, and no slot is taken", func() bool {
		<-time.After(300 * time.Millisecond)
		if time.Since(resumed) > 40*time.Second && !s.calm { // the remedy for calls that rest as suspects
			s.pauseAWhile()
			resumed = time.Now()
		}
		if len(s.takes.live()) > 0 || !s.whole() || slices.ContainsFunc(s.opened(), hasWork) {
			return false
		}
		s.insist("all is sealed", func(ctx context.Context, in *entity.Instance[studioKinds]) error { return in.Settle(ctx) })
		left, read := s.sealedWork()
		return read && len(left) == 0
	})

	for _, film := range s.films {
		s.insist("an entity is read", func(ctx context.Context, in *entity.Instance[studioKinds]) error {
			if film.callType == "gala" {
				if _, err := saga.Result[Gala](ctx, in, film.id); !errors.Is(err, saga.ErrUndone) {
					return err
				}
				return nil
			}
			got, err := entity.Get[Film](ctx, in, film.id)
			if err != nil && !errors.Is(err, entity.ErrNotFound) {
				return err
			}
			s.checkEnds(film, got)
			return nil
		})
	}
}

func (s *studio) checkEnds(film production, got Film) {
	if got.Flaw != "" {
		s.failf("%s has got the wrong footage: %s", film.id, got.Flaw)
	}
	for scene := range film.scenes {
		want := 1
		if scene == 0 && got.Cancelled {
			want = 0
		}
		mayBeDropped := s.takes.ordered[film.id]
		if ends := got.Ends[scene]; ends > want || ends < want && !mayBeDropped {
			s.failf("scene %d of %s has ended %d times, want %d", scene, film.id, ends, want)
		}
	}
}
