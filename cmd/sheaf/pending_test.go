package main_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
)

// entityStore returns a copy of a store of entities that release v0.3.0 has written.
func entityStore(t *testing.T, kind string) string {
	t.Helper()
	return releasedStore(t, "v0.3.0", "entities-"+kind)
}

// steerableStore is entityStore in a format that holds pauses and orders, which its fork has.
func steerableStore(t *testing.T, kind string) string {
	t.Helper()
	fork := t.TempDir() + "/fork"
	on(t, entityStore(t, kind))("fork --to", fork).want(t, 0)
	on(t, fork)("resume-calls").matches(t, "no calls are paused")
	return fork
}

// on returns a function that runs a command line, whose words have no spaces, on a store.
func on(t *testing.T, state string) func(line string, more ...string) answer {
	return func(line string, more ...string) answer {
		t.Helper()
		return call(t, append(append(strings.Fields(line), more...), "--state", state)...)
	}
}

// matches checks that a command has succeeded, and that its output matches each pattern. One that
// begins with "not " must not match.
func (a answer) matches(t *testing.T, patterns ...string) {
	t.Helper()
	a.want(t, 0)
	for _, p := range patterns {
		pattern, absent := strings.CutPrefix(p, "not ")
		if regexp.MustCompile(pattern).MatchString(a.out) == absent {
			t.Errorf("sheaf %q: want %s in:\n%s", a.args, p, a.out)
		}
	}
}

func TestPendingCountsAndListsByTypeKeyAndAge(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"memory", "tables"} {
		run := on(t, entityStore(t, kind))
		run("pending").matches(t, `call +Cart.charge +4 +4 +4 +4 `, `timer +Shelf.label +5 `,
			`waiting +Shelf.remark +3 `, `count\nCart/timers +3\nShelf/timers +3\n`, "not memo")
		run("pending --only call --oldest 2").matches(t, `\n\n(call .* id .*\n){2}$`, "not timer", "not last call")
		run("pending --list --json").matches(t, `^(\{"sort":.*\}\n){19}$`)
		run("pending --list --type Cart.charge --key Cart/deleted").
			matches(t, `^call Cart.charge in Cart/deleted, id [-\w]{36}, since .*: \{"memo":"refund".*\n$`)
		run("pending --json --type Cart.charge --older 2000-01-01T00:00:10Z").matches(t, `"Cart.charge","count":3,`)
		run("pending --key Cart/none").matches(t, "nothing is pending")
	}
	run := on(t, entityStore(t, "memory"))
	run("pending --type Cart.chrage").want(t, 1, `"Cart.charge"`, `"Cart.note"`)
	run("pending --only calls --list --oldest 1").want(t, 2, "--only", "only one of")
	on(t, makeState(t, counter[string](), "a"))("pending").matches(t, "nothing is pending")
	on(t, entityStore(t, "journal"))("pending").want(t, 0, "warning", "write-ahead log", "lacks them")
}

func TestStoreOfAnOldFormatTakesNoPauseOrOrder(t *testing.T) {
	t.Parallel()
	run := on(t, entityStore(t, "memory"))
	for _, line := range []string{"pause-calls", "drop-pending --key Cart/timers --id 2"} {
		run(line).want(t, 1, "has format 5", "start a program of this release")
	}
	run("inspect").matches(t, "format 5", "not pause", "not order")
}

func TestCallsArePausedAndResumedByType(t *testing.T) {
	t.Parallel()
	run := on(t, steerableStore(t, "memory"))
	run("pause-calls --type Cart.note").want(t, 1, `["Cart.charge" "Shelf.deliver"]`)
	run("resume-calls").matches(t, "nothing to change")
	run("pause-calls --dry-run").matches(t, "would", "all calls are paused")
	run("inspect").matches(t, "not pause")

	run("pause-calls").matches(t, "all calls are paused")
	run("resume-calls --type Cart.charg").want(t, 1, "Cart.charge")
	run("resume-calls --type Cart.charge --json").matches(t, `"changed":true`, `"Cart.charge","paused":false`)
	run("pending").matches(t, "all calls are paused by sheaf pause-calls", "Cart.charge are an exception")
	run("inspect").matches(t, `pause +all calls`)
	run("resume-calls").matches(t, "no calls are paused")
	run("pause-calls --type Shelf.deliver").matches(t, "Shelf.deliver are paused", "not all calls")
}

func TestOrderNamesItsItemAndWaitsForTheProgram(t *testing.T) {
	t.Parallel()
	run := on(t, steerableStore(t, "tables"))
	const timer = " --key Cart/timers --id 2 --wait 1ms"
	run("fail-pending").want(t, 2, "--key is missing", "--id is missing")
	run("drop-pending").want(t, 2, "say what to drop")
	run("drop-pending --key Cart/timers").want(t, 1, "give the --key and the --id")
	run("drop-pending --id 2").want(t, 1, "give the --key and the --id")
	run("drop-pending --key Cart/timers --id 9").want(t, 1, `nothing with the id "9"`)
	run("drop-pending --key Shelf/waits --id 0").want(t, 1, `nothing with the id "0"`)
	run("drop-pending --dry-run"+timer).matches(t, `"to itself"`, "would drop it")
	run("pending").matches(t, "not order")

	run("fail-pending"+timer, "--error", "a\x1b[2J").matches(t, `"to itself"`, "at its next start")
	run("fail-pending --json"+timer, "--error", "a\x1b[2J").matches(t, `"carried_out":false`, "not \x1b")
	run("pending").matches(t, `\d\n\nan order waits for the program: fail 2 in Cart/timers\n$`)
}

func TestGoingBackSaysWhichCallsArePending(t *testing.T) {
	t.Parallel()
	run, dir := on(t, entityStore(t, "tables")), t.TempDir()
	const counts, advice = "4 of Cart.charge, 2 of Shelf.deliver", "give --pause-calls"
	run("pin --name noon").want(t, 0)
	run("backup --to", dir+"/backups").want(t, 0)
	run("fork --to", dir+"/fork").want(t, 0, "format 6").matches(t, counts, "paused by sheaf fork\n")
	run("fork --pause-calls --to", dir+"/paused").matches(t, counts, "paused by sheaf fork\n")

	restored := on(t, dir+"/restored")
	restored("restore --dry-run --from", dir+"/backups").matches(t, counts, advice)
	restored("restore --dry-run --json --from", dir+"/backups").matches(t, `"pending_calls":\{"Cart.charge":4,`)
	restored("restore --pause-calls --from", dir+"/backups").want(t, 0, "format 6").matches(t, counts, "not "+advice)
	restored("rescale --vnodes 3").matches(t, "all calls are paused by sheaf restore", "not "+counts)
	restored("adopt --cluster sheaf").matches(t, "all calls are paused by sheaf restore")

	run("rollback --pin noon --dry-run --pause-calls").want(t, 0, "would have format 6").matches(t, counts)
	run("rollback --pin noon").matches(t, counts, advice)
	run("inspect").matches(t, "format 5", "not pause")
	run("rollback --pin noon --pause-calls").want(t, 0, "format 6")
	run("drop-pending --key Cart/timers --id 2 --wait 0s").want(t, 0)
	run("rollback --pin noon").matches(t, "dropped an order for an undone checkpoint: drop 2 in Cart/timers")

	// The store of another app keeps its format.
	on(t, makeState(t, counter[string](), "a"))("fork --to", dir+"/plain").matches(t, "not call")
	on(t, dir+"/plain")("inspect").matches(t, "not pause")
}

func TestStatusShowsCallsLateTimersAndStandbys(t *testing.T) {
	t.Parallel()
	leader := api.MemberOverview{Instance: "n1"}
	leader.Status.Calls = []api.CallStatus{
		{Type: "Order.charge", Waiting: 1200, Running: 3, Failing: 7, Oldest: time.Minute},
		{Type: "Order.\x1b", Paused: true},
	}
	other := api.MemberOverview{Instance: "n0"}
	other.Status.Time.Overdue = 9 * time.Second
	other.Status.Standby = api.StandbyStatus{Vnodes: 128, Loaded: 100, Behind: 1234 * time.Millisecond}
	o := api.Overview{Instance: "n0", Coordinator: "n1", Members: []api.MemberOverview{other, leader}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(o)
	}))
	defer server.Close()
	call(t, "status", server.URL).
		matches(t, `Order.charge +1,200 +3 +7 +1m0s +no\n`, `"Order.\\x1b" .* yes\n`, "timers on n0 are 9s late",
			`standby on n0: 100 of 128 vnodes, 1.2s behind\n\n`)
}

func TestStatusShowsTheSlotsOfEachMember(t *testing.T) {
	t.Parallel()
	o := api.Overview{Instance: "n0", Coordinator: "n0", Members: []api.MemberOverview{{Instance: "n0"}, {Instance: "n1"}}}
	o.Members[0].Status.Calls = []api.CallStatus{{Type: "Job.render", Running: 3, Spread: true}}
	o.Members[1].Status.Calls = []api.CallStatus{{Type: "Job.render", Spread: true, Slots: 4, RunningHere: 3}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(o)
	}))
	defer server.Close()
	call(t, "status", server.URL).matches(t, `running +slots\nn0 +Job.render +0 +0\nn1 +Job.render +3 +4\n`)
}
