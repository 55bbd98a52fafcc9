//go:build slow

package early_test

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var kills = flag.Int("kills", 12, "number of processes that are killed")

// killsPerStore keeps the states few, so that a process lives long enough to audit an epoch.
const killsPerStore = 25

// What the outside has seen of orders, sagas and transfers is what the store has in the end (I24).
func TestChainsHoldUnderKills(t *testing.T) {
	slowtest.Mark(t, "it kills processes")
	o := newOutside(t)
	for first := 0; first < *kills && !t.Failed(); first += killsPerStore {
		dir := t.TempDir()
		for round := first; round < min(first+killsPerStore, *kills) && !t.Failed(); round++ {
			o.watch(dir, round)
		}
		if t.Failed() {
			return
		}
		o.watch(dir, lastRound)
		for key := range o.entities {
			o.check(false, "a turn is forgotten: the store lacks its entity", sighting{Key: key})
		}
		clear(o.debited)
	}
	t.Log(o.counts)
	if o.counts[called] == 0 || o.counts[stored] == 0 {
		t.Error("want some calls, and some entities in the store")
	}
}

// watch runs a process, and kills it after some sightings.
func (o *outside) watch(dir string, round int) {
	o.round = round
	shop := exec.CommandContext(o.t.Context(), os.Args[0], "shop", dir, fmt.Sprint(round))
	shop.Stderr = os.Stderr
	lines := bufio.NewScanner(must(shop.StdoutPipe()))
	must(0, shop.Start())
	for left := 1 + draw()%[]int{900, 900, 900, 20}[draw()%4]; lines.Scan(); {
		var x sighting
		must(0, json.Unmarshal(lines.Bytes(), &x))
		o.see(x)
		left--
		if x.Kind == hung {
			left += 300 // so that the vnode restarts in this process
		}
		if left == 0 && round != lastRound {
			_ = shop.Process.Kill()
		}
	}
	err := shop.Wait()
	killed := shop.ProcessState.ExitCode() == -1
	o.check(killed || round == lastRound && err == nil, "the shop has failed or stalled", sighting{})
}
