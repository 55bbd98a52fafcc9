//go:build slow

package outages_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// bytesRead counts those that some members have got from the store.
func bytesRead(of []*member) (n int64) {
	for _, m := range of {
		n += m.way.read.Load()
	}
	return n
}

func TestStandbyHasWhatEachMemberInherits(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*sheaf.Config){
		"weights": func(cfg *sheaf.Config) { cfg.State.Cluster.Weight = 1 + int(cfg.State.InstanceID[1])%2 },
		"tables":  func(cfg *sheaf.Config) { cfg.State.Memory = 4 << 20 },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, shape{members: 4, megabytes: 40, both: true, change: change}, func(c *cluster) {
				for _, coordinator := range []bool{false, true} {
					victim := c.pick(coordinator)
					well := c.without(victim)
					stop := c.callers(20, well)
					sleep(5 * time.Second)
					st := well[0].Status().Standby
					if st.Loaded != st.Vnodes || st.Vnodes < 32 || st.Behind > 1500*time.Millisecond {
						t.Errorf("got the standby %+v, want a whole one that is about a second behind", st)
					}

					before, restart := bytesRead(well), killed(c, victim)
					sleep(900 * time.Millisecond) // less than the pause before the new standbys are loaded
					for i := 0; i < 2000; i += 40 {
						go func() { _, _, _ = well[0].Get(c.t.Context(), fmt.Sprint("ballast", i)) }()
					}
					sleep(50 * time.Millisecond)
					if read := bytesRead(well) - before; read > 2.5e6 || well[0].counts(victim) {
						t.Errorf("the others have read %d bytes, want only recent changes to the member's 10 MB", read)
					}
					stop()
					restart()
					c.awaitBalance()
				}
			})
		})
	}
}

func TestStandbyThatCannotReadIsNamedAndStillRight(t *testing.T) {
	t.Parallel()
	run(t, shape{members: 3, megabytes: 1, both: true}, func(c *cluster) {
		heir, victim := c.all[1], c.all[2]
		stop := c.callers(5, c.all[:1])
		heir.way.blind.Store(true)
		sleep(15 * time.Second)
		c.wantWarning("keep the standby up to date", heir)
		if st := heir.Status().Standby; st.Behind < 14*time.Second || st.Epochs < 30 {
			t.Errorf("got the standby %+v, want it 15 s behind", st)
		}
		heir.way.blind.Store(false)
		restart := killed(c, victim)
		sleep(5 * time.Second)
		stop()
		restart()
		c.awaitBalance()
	})
}

// The figures in the comment of the setting Standby.
func TestPriceOfAStandby(t *testing.T) {
	t.Parallel()
	for _, rate := range []float64{0, 1, 100} {
		var perSecond [2]float64
		for i, both := range []bool{false, true} {
			run(t, shape{members: 3, megabytes: 1, both: both}, func(c *cluster) {
				const lasts = 10 * time.Second
				m := c.pick(false)
				before := m.way.gets.Load()
				if rate > 0 {
					defer c.callers(rate, c.all)()
				}
				sleep(lasts)
				perSecond[i] = float64(m.way.gets.Load()-before) / lasts.Seconds()
			})
		}
		more := perSecond[1] - perSecond[0]
		t.Logf("%v commands a second: a standby adds %.1f gets a second", rate, more)
		if more > min(3*rate, 30) {
			t.Errorf("%v commands a second: a standby adds %.1f gets a second", rate, more)
		}
	}
}
