package window_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/window"
)

// inBothOrders runs a test with two apps as the parts of one. An event of side 1 goes only to the first, one of
// side 2 only to the second.
func inBothOrders(t *testing.T, parts func(*trial) [2]app, test func(*trial, app)) {
	t.Helper()
	for _, order := range [][]int{{0, 1}, {1, 0}} {
		try(t, func(x *trial) {
			apps := parts(x)
			test(x, app{
				Update: func(t *sheaf.Turn, s *state, e event) (err error) {
					for _, i := range order {
						if e.Side == 0 || e.Side == i+1 {
							err = errors.Join(err, apps[i].Update(t, s, e))
						}
					}
					return err
				},
				Wake: func(t *sheaf.Turn, key string, s *state) error {
					return errors.Join(apps[order[0]].Wake(t, key, s), apps[order[1]].Wake(t, key, s))
				},
			})
		})
	}
}

// longer counts in windows of 100 seconds.
func (x *trial) longer() app {
	a := x.counting(window.Tumbling(100 * time.Second))
	return app{
		Update: func(t *sheaf.Turn, s *state, e event) error { return a.Update(t, &s.Longer, e) },
		Wake:   func(t *sheaf.Turn, key string, s *state) error { return a.Wake(t, key, &s.Longer) },
	}
}

// reach moves the time by a key that no part sees.
func (x *trial) reach(second int) { x.step(event{"clock", second, 3}) }

func TestTwoAggregatesOfAKeyBothCloseOnTime(t *testing.T) {
	t.Parallel()
	parts := func(x *trial) [2]app {
		return [2]app{appOf(x.counting(window.Tumbling(10*time.Second)), 0), x.longer()}
	}
	inBothOrders(t, parts, func(x *trial, both app) {
		x.start(both)
		x.step(event{"a", 1, 0}, event{"b", 2, 1}, event{"b", 3, 2})
		x.reach(20)
		x.wantLines("a 0 10 1", "b 0 10 1")
		x.reach(100)
		x.wantLines("a 0 10 1", "b 0 10 1", "a 0 100 1", "b 0 100 1")
	})
}

func TestSessionThatGrowsDelaysNoOtherWindow(t *testing.T) {
	t.Parallel()
	parts := func(x *trial) [2]app {
		return [2]app{appOf(x.counting(window.Sessions(60*time.Second)), 0), x.longer()}
	}
	inBothOrders(t, parts, func(x *trial, both app) {
		x.start(both)
		x.step(event{"a", 1, 0}, event{"a", 55, 1})
		x.reach(105)
		x.wantLines("a 0 100 1")
		x.reach(115)
		x.wantLines("a 0 100 1", "a 1 115 2")
	})
}

func TestCancelledTimerLeavesTheWindowBesideIt(t *testing.T) {
	t.Parallel()
	parts := func(x *trial) [2]app {
		timers := app{
			Update: func(t *sheaf.Turn, s *state, e event) error {
				if e.Side == 1 {
					s.Timers.Cancel(t, "remind")
				} else {
					s.Timers.Set(t, "remind", t.Now().Add(10*time.Second))
				}
				return nil
			},
			Wake: func(t *sheaf.Turn, key string, s *state) error {
				for name := range s.Timers.Due(t) {
					x.out.Emit(t, key+" "+name)
				}
				return nil
			},
		}
		return [2]app{timers, x.longer()}
	}
	inBothOrders(t, parts, func(x *trial, both app) {
		x.start(both)
		x.step(event{"a", 1, 0}, event{"b", 1, 0}, event{"a", 2, 1})
		x.reach(100)
		x.wantLines("b remind", "a 0 100 1", "b 0 100 1")
	})
}

// By the machine's clock, a line must not take the wake-up of the window for its own.
func TestWindowEndsNoOtherPartEarly(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"Expiry", "InOrder"} {
		parts := func(x *trial) [2]app {
			a := x.counting(window.Sessions(time.Second))
			a.Close = func(t *sheaf.Turn, key string, _ window.Span, n int) {
				x.out.Emit(t, fmt.Sprint(key, " has ", n))
			}
			return [2]app{appOf(a, 0), x.visits()[name]}
		}
		inBothOrders(t, parts, func(x *trial, both app) {
			both = x.complete(both)
			both.TimeOf = nil
			x.Cluster = sheaftest.NewCluster(x.t, both, 2)
			x.step(event{"a", 1, 0})
			<-time.After(4 * time.Second)
			x.wantLines("a at 1 existed false", "a has 1")
			<-time.After(10 * time.Second)
			x.want("a at 1 existed false", "a has 1", "a ends after 1")
		})
	}
}

func TestLineTakesNoTimerThatAnotherPartHasLeft(t *testing.T) {
	t.Parallel()
	parts := func(x *trial) [2]app {
		line := ordered(window.InOrder[string, event, diary]{
			Apply: func(_ *sheaf.Turn, d *diary, _ event) error {
				d.Text += "x"
				return nil
			},
			Woken: func(t *sheaf.Turn, key string, _ *diary) error {
				x.out.Emit(t, key+" is woken")
				return nil
			},
		})
		timers := app{
			Update: func(t *sheaf.Turn, s *state, _ event) error {
				s.Timers.Set(t, "remind", t.Now().Add(5*time.Second))
				return nil
			},
			Wake: func(t *sheaf.Turn, key string, s *state) error {
				for name := range s.Timers.Due(t) {
					x.out.Emit(t, key+" "+name)
				}
				return nil
			},
		}
		return [2]app{line, timers}
	}
	inBothOrders(t, parts, func(x *trial, both app) {
		both = x.complete(both)
		both.TimeOf = nil
		x.Cluster = sheaftest.NewCluster(x.t, both, 2)
		x.step(event{"a", 1, 1}, event{"a", 2, 2})
		<-time.After(15 * time.Second)
		x.wantLines("a remind")
	})
}

// Only parts that are in use share the timer, so a key with one is woken only when that is due.
func TestPartAloneIsNotWokenEarly(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		a := appOf(x.counting(window.Sessions(60*time.Second)), 0)
		wake := a.Wake
		a.Wake = func(t *sheaf.Turn, key string, s *state) error {
			x.out.Emit(t, fmt.Sprint(key, " woken at ", t.Now().Unix()))
			return wake(t, key, s)
		}
		x.start(a)
		x.step(event{"a", 1, 0}, event{"a", 55, 0})
		x.step(event{"b", 120, 0})
		x.wantLines("a woken at 115", "a 1 115 2")
	})
}
