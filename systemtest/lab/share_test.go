//go:build slow

package lab_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/pprof"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
)

// workFor counts this goroutine, and all that it starts, for a member in a profile.
func workFor(member int) {
	role := "other"
	if member == 0 {
		role = "coordinator"
	}
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("member", role)))
}

// busyRate is so high that the fixed work of each epoch is small beside that of the requests.
const busyRate = 5000

func TestShareOfTheCoordinator(t *testing.T) {
	if *labMembers == "" {
		t.Skip("the flag -lab.members asks for the table")
	}
	passing := func(id uint64) event { return event{Key: keyOf(id), ID: id, Asks: true, Hops: 1, Ends: true} }
	table := "| Members | Even share | Only replies | With an event and a message each |\n|---|---|---|---|\n"
	for size := range strings.SplitSeq(*labMembers, ",") {
		members, err := strconv.Atoi(size)
		must(t, err)
		table += fmt.Sprintf("| %d | %.0f %% | %.0f %% | %.0f %% |\n",
			members, 100/float64(members), measureShare(t, members, asking), measureShare(t, members, passing))
	}
	t.Log("\n" + table)
}

// measureShare returns the coordinator's percentage of the processor time of all members, while each
// gets busyRate requests a second. The garbage collector belongs to none.
func measureShare(t *testing.T, members int, request func(id uint64) event) float64 {
	t.Helper()
	profile, err := os.Create(filepath.Join(t.TempDir(), "cpu"))
	must(t, err)
	must(t, pprof.StartCPUProfile(profile))
	synctest.Test(t, func(t *testing.T) {
		c := start(t, members, func(int) sheaf.App[string, event, int] { return counting(func(uint64) {}) })
		lasts := 32 * time.Second / time.Duration(members) // as many requests for each size
		load{rate: busyRate * float64(members), lasts: lasts, event: request}.run(t, c)
	})
	pprof.StopCPUProfile()
	must(t, profile.Close())

	tags, err := exec.Command("go", "tool", "pprof", "-tags", "-unit", "ms", profile.Name()).Output()
	must(t, err)
	used := map[string]float64{}
	for _, line := range regexp.MustCompile(`([\d.]+)ms \(.*\): (\w+)`).FindAllStringSubmatch(string(tags), -1) {
		used[line[2]], _ = strconv.ParseFloat(line[1], 64)
	}

	// The turns of a vnode have its label in place of a member's. All members have as many vnodes.
	var turns float64
	if total := regexp.MustCompile(`sheaf\.vnode: Total ([\d.]+)ms`).FindSubmatch(tags); total != nil {
		turns, _ = strconv.ParseFloat(string(total[1]), 64)
	}
	if used["coordinator"] == 0 || used["other"] == 0 || turns == 0 {
		t.Fatalf("the profile lacks a member, or the vnodes:\n%s", tags)
	}
	return 100 * (used["coordinator"] + turns/float64(members)) / (used["coordinator"] + used["other"] + turns)
}
