package drill_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

var runDrill = flag.Bool("drill", false, "run the drill, which takes minutes")

func TestNextReleaseRolls(t *testing.T) {
	if !*runDrill {
		t.Skip("needs the flag -drill")
	}
	programs := buildPrograms(t)
	for _, s := range []shape{elastic, static, single} {
		t.Run(string(s), func(t *testing.T) {
			c := newCluster(t, s, programs)
			c.startOld()
			c.rollForward()
			c.rollBack()
			c.rollAgainAndFinalize()
			c.keepOldOut()
			c.compare()
		})
	}
}

// startOld starts all processes and the load.
func (c *cluster) startOld() {
	for _, id := range c.members {
		c.start(id, drill.Old)
	}
	c.load = startLoad(c)
	c.settle("start")
	if c.shape != single {
		c.start(drill.Client, drill.Old)
		c.start(drill.View, drill.Old)
		c.settle("an old client and an old view")
	}
}

// rollForward closes each member and the client, and starts the next release in its place.
func (c *cluster) rollForward() {
	for i, id := range c.members {
		c.replace(id, syscall.SIGTERM, drill.Next)
		if i < len(c.members)-1 {
			c.wantNoFinalize(id, "member")
		}
	}
	c.wantMarkedCalls()
	if c.shape != single {
		c.wantNoFinalize("n0", "client")
		c.replace(drill.Client, syscall.SIGTERM, drill.Next)
	}
}

// rollBack kills each member, and starts the old release in its place.
func (c *cluster) rollBack() {
	for _, id := range slices.Backward(c.members) {
		c.replace(id, os.Kill, drill.Old)
	}
}

// rollAgainAndFinalize replaces the members once more, and raises the level.
func (c *cluster) rollAgainAndFinalize() {
	for _, id := range c.members[1:] {
		c.replace(id, os.Kill, drill.Next)
	}

	// An elastic cluster goes on without its last old member, which sleeps through all this.
	var frozen *process
	if c.shape == elastic {
		frozen = c.withdraw("n0")
		must(c.t, frozen.Suspend())
		c.settle("the old n0 is frozen")
	} else {
		c.replace("n0", os.Kill, drill.Next)
	}

	last := c.process(c.members[len(c.members)-1])
	c.await("finalize", last.finalize)
	if c.shape != single {
		c.wantOldViewToFail()
		c.stop(drill.View, syscall.SIGTERM)
		c.start(drill.View, drill.Next)
	}
	c.settle("finalized")

	if frozen != nil {
		c.wake(frozen)
	} else {
		c.stop("n0", os.Kill)
	}
}

// keepOldOut tries the old release as n0, which must not run, and as the client.
func (c *cluster) keepOldOut() {
	c.wantRefused(c.launch("n0", drill.Old))
	c.start("n0", drill.Next)
	coordinator := c.settle("the old n0 was kept out")
	if c.shape != single {
		c.replace(coordinator, os.Kill, drill.Next)                      // the level outlasts a term
		c.wantRefused(c.launch(drill.Client, drill.Old, "-opening=10s")) // it tries for so long
	}
}

// replace ends a process with a signal, and starts a release in its place.
func (c *cluster) replace(id string, s os.Signal, release drill.Release) {
	c.t.Helper()
	c.stop(id, s)
	c.start(id, release)
	c.settle(fmt.Sprintf("%s is %v, starts as %s", id, s, release))
}

// wantNoFinalize expects that a member refuses to finalize, and blames an old member or client. A
// coordinator that has just begun may first refuse because it lacks reports.
func (c *cluster) wantNoFinalize(id, blamed string) {
	c.await("a refusal that blames an old "+blamed, func() error {
		err := c.process(id).finalize()
		if err == nil {
			c.t.Fatalf("%s has finalized beside an old %s", id, blamed)
		}
		text := err.Error()
		if !strings.Contains(text, "finalize: "+blamed) || !strings.Contains(text, "older release") {
			return err
		}
		c.t.Logf("    %v", err)
		return nil
	})
}

// wantMarkedCalls waits until each pending call has the new field, and expects that both releases
// read those calls from the store. All members must be of the next release.
func (c *cluster) wantMarkedCalls() {
	c.awaitMarks("n0")
	if c.shape == single {
		return
	}

	// A view knows only the store. The old one decodes the calls, and a new one sees the field.
	states, err := c.process(drill.View).states()
	if err != nil || states.Calls == 0 {
		c.t.Fatalf("the old view: got %d calls and %v, want some calls", states.Calls, err)
	}
	c.stop(drill.View, syscall.SIGTERM)
	c.start(drill.View, drill.Next)
	c.awaitMarks(drill.View)
	c.stop(drill.View, syscall.SIGTERM)
	c.start(drill.View, drill.Old)
}

func (c *cluster) awaitMarks(id string) {
	c.await("the new field at "+id, func() error {
		states, err := c.process(id).states()
		if err != nil {
			return err
		}
		if states.Calls == 0 || states.Marked != states.Calls {
			return fmt.Errorf("%d of %d pending calls have it", states.Marked, states.Calls)
		}
		c.t.Logf("    %s: all %d pending calls have the new field", id, states.Calls)
		return nil
	})
}

func (c *cluster) wantOldViewToFail() {
	c.await("the old view", func() error {
		_, err := c.process(drill.View).status()
		if err == nil || !strings.Contains(err.Error(), "format") {
			return fmt.Errorf("it names no format: %w", err)
		}
		c.t.Logf("    old view: %v", err)
		return nil
	})
}

// wake lets an old member go on after the finalization. It must answer no question, and end.
func (c *cluster) wake(p *process) {
	must(c.t, p.Resume())
	if n, err := p.take("woken", "woken"); err == nil {
		c.t.Fatalf("the old %s answers %d after the finalization", p.id, n)
	}
	c.wantRefused(p)
	c.settle("the old n0 has woken")
}

// wantRefused expects that a process of the old release ends, and blames a format.
func (c *cluster) wantRefused(p *process) {
	c.awaitEnd(p)
	reason := p.reason()
	if !strings.Contains(reason, "format") {
		c.t.Fatalf("the old %s names no format: %v", p.id, p.Err())
	}
	c.t.Logf("    old %s: %.250s", p.id, reason)
}
