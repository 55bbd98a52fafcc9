//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// TestNoWrongDateClosesAWindow counts the clicks of each ten seconds by event time, through the usual faults.
// The clock of their sender may be fast, and some strays have a wrong year. No click may find its window closed,
// and each window but the last must close. Or else the log has an end, and grows between the runs of a job,
// each of which must read it.
func TestNoWrongDateClosesAWindow(t *testing.T) {
	total := campaignOf(t, 4, countClicks)
	if total.all["schedules"] < 200 {
		return
	}
	for _, name := range []string{"fast clocks", "wrong years", "jobs", "tables", "journal", "crash"} {
		if total.all[name] == 0 {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

const (
	clickWindow = 10 * time.Second
	clickRounds = 3
	clicksEach  = 12 // in a round
)

type (
	click struct{ At time.Time }

	clickCount struct {
		Clicks, Late int
		IsClosed     bool
	}
)

func windowOfClick(c click) int64 { return c.At.Truncate(clickWindow).Unix() }

// turnstile is a schedule of that app.
type turnstile struct {
	*stage
	log   *topic[click]
	fast  time.Duration // the sender's clock
	isJob bool

	want  map[int64]int // clicks by window
	last  int64         // the newest window
	ended atomic.Bool   // a process of this run has seen the end of the log
}

func countClicks(w *world) {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	r.first = r.newStage("turnstile", 1+w.plan.draw(3))
	for _, f := range []feature{journals, tables} {
		if w.plan.draw(4) == 0 {
			f.add(r)
			w.count(f.name, 1)
		}
	}
	s := &turnstile{
		stage: r.first, log: newTopic[click](0), want: map[int64]int{},
		fast: oneOf(w.plan, 0, 3*time.Second, 40*time.Second), isJob: w.plan.draw(3) == 0,
	}
	s.vnodes = 3
	s.base.Epoch *= 3
	s.program = func(p *process) program { return &clickCounter{job: &job{stage: s.stage, p: p}, s: s} }
	if s.fast > 0 {
		w.count("fast clocks", 1)
	}

	if s.isJob {
		s.runJobs()
	} else {
		s.runService()
	}
	s.end()
	s.stopAll((*process).crash)
	s.running.Wait()
	s.visitors.Wait()
}

func (s *turnstile) runService() {
	s.startMembers()
	for range clickRounds {
		s.fault()
		s.writeRound()
	}
	s.heal()

	// A restart forgets the times that wait for the clock. The next click makes up for that.
	<-time.After(time.Minute)
	s.writeRound()
	s.r.awaitNoError("the windows close", s.compare)
}

func (s *turnstile) runJobs() {
	s.count("jobs", 1)
	s.log.setEnd(true)
	s.heal()
	for round := range clickRounds {
		s.writeRound()
		s.ended.Store(false)
		if round == 0 {
			s.startMembers()
		} else {
			s.startAll()
		}
		s.await("the job reaches its end", s.ended.Load)
		s.r.awaitNoError("the job has all clicks", s.compare)
		s.stopAll((*process).crash)
	}
}

// writeRound may end with a stray, so that no right event follows that.
func (s *turnstile) writeRound() {
	for range clicksEach {
		s.plan.pause(s.over, 2*time.Second)
		c := click{time.Now().Add(s.fast)}
		s.last = windowOfClick(c)
		s.want[s.last]++
		s.log.add(c)
		if s.plan.draw(8) == 0 {
			s.count("wrong years", 1)
			s.log.add(click{time.Now().AddDate(1+s.plan.draw(50), 0, 0)})
		}
	}
}

// compare returns what the windows still lack. The end of a job closes all, so its next run adds to the last.
func (s *turnstile) compare() error {
	open := s.opened()
	if len(open) == 0 {
		return errors.New("no member is open")
	}
	in := open[0].program.(*clickCounter).in
	ctx, cancel := context.WithTimeout(s.over, 5*time.Second)
	defer cancel()
	for start, clicks := range s.want {
		got, _, err := in.Get(ctx, start)
		switch {
		case err != nil:
			return err
		case got.Late > 0 && !s.isJob:
			s.trace.failf("%d clicks have found their window %d closed", got.Late, start)
		case got.Clicks != clicks, !got.IsClosed && start < s.last:
			return fmt.Errorf("window %d is %+v, want %d clicks", start, got, clicks)
		}
	}
	return nil
}

// clickCounter is the program of a process of a [turnstile].
type clickCounter struct {
	*job
	s  *turnstile
	in *sheaf.Instance[int64, click, clickCount]
}

// open implements [program].
func (c *clickCounter) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	c.in, err = sheaf.Open(ctx, cfg, sheaf.App[int64, click, clickCount]{
		Name: c.name, KeyOf: windowOfClick, TimeOf: func(c click) time.Time { return c.At },
		Update: func(t *sheaf.Turn, count *clickCount, c click) error {
			count.Clicks++
			if count.IsClosed {
				count.Late++
			}
			t.WakeAt(c.At.Truncate(clickWindow).Add(clickWindow))
			return nil
		},
		Wake: func(_ *sheaf.Turn, _ int64, count *clickCount) error {
			count.IsClosed = true
			return nil
		},
	})
	return c.in, err
}

// begin implements [program].
func (c *clickCounter) begin() {
	if !c.elastic && c.p.id != c.members[0] {
		return
	}
	c.keepTrying("attach", func() error {
		end, err := c.in.Attach(c.p.ctx, "clicks", c.s.log)
		if err != nil {
			return err
		}
		select {
		case <-end:
			c.s.ended.Store(true)
		case <-c.p.ctx.Done():
		}
		return nil
	})
}
