//go:build slow

package monitor_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/admin/findings"
	"github.com/sheaf-go/sheaf/internal/admin/mask"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/vnode"
)

// replay serves the page with the answers that a test makes up.
type replay struct {
	site
	url     string
	kinds   []string
	epoch   vnode.Epoch
	answers sync.Map     // by path
	actions atomic.Int32 // that the page has posted
}

func openReplay(t *testing.T, kinds ...string) *replay {
	r := &replay{site: site{Browser: browsertest.Start(t), t: t}, kinds: kinds}
	files := monitor.Handler(openTreasury(t), monitor.Options{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, asked *http.Request) {
		if asked.Method == http.MethodPost {
			r.actions.Add(1)
		}
		answer, found := r.answers.Load(asked.URL.Path)
		if !found {
			files.ServeHTTP(w, asked)
		} else if err := json.NewEncoder(w).Encode(answer); err != nil {
			t.Log(err) // the browser may have left
		}
	}))
	t.Cleanup(server.Close)
	r.url = server.URL + "/"
	return r
}

// second returns a time of a replay.
func second(n int) time.Time { return time.Unix(1.8e9+int64(n), 0) }

// show sets the overview of a moment. The first member is the one that answers, and has restored one vnode.
func (r *replay) show(now int, incidents []api.Incident, members ...api.MemberOverview) {
	for i := range members {
		members[i].At = second(now)
	}
	members[0].Status.Restored = 1
	own := members[0].Instance
	o := api.Overview{App: "replay", Instance: own, Coordinator: own, Members: members, Incidents: incidents}
	o.Owners = []int{0}
	o.Epoch = r.epoch
	r.answers.Store("/overview", struct {
		api.Overview
		Findings []findings.Finding
		Kinds    []string
	}{o, findings.In(o), r.kinds})
}

// counting returns a member whose commands have all taken 10 to 20 ms.
func counting(name string, started int, done uint64) api.MemberOverview {
	times := []api.ReplyBucket{{Within: 10 * time.Millisecond}, {Within: 20 * time.Millisecond, Count: done}}
	commands := []api.CommandStatus{{Name: "Till.ring", Done: done, Replies: done, Times: times}}
	return api.MemberOverview{Instance: name, Status: api.Status{Started: second(started), Commands: commands}}
}

func TestPageSumsCommandsThroughRestartsAndSilence(t *testing.T) {
	r := openReplay(t)
	const long = -1000
	silent := api.MemberOverview{Instance: "b", Silent: "timeout"}
	wantRow := func(rate, total string) {
		t.Helper()
		r.Await("#commands", `^Till.ring\s+`+rate+`\s+`+total+`\s`)
	}
	r.show(0, nil, counting("a", long, 1000), counting("b", long, 2000))
	r.Open(r.url)
	wantRow("–", "3,000")

	r.show(10, nil, counting("a", long, 1100), counting("b", long, 2200))
	wantRow("30/s", "3,300")
	r.Await("#commands", `\s15 ms\s+15 ms\s+20 ms\s+20 ms`)

	// The 100 from before the restart stay recent, and 500 have come since.
	r.show(20, nil, counting("a", 15, 500), silent)
	wantRow("40/s", "2,700")
	r.Await("#command-gaps", `^No reply from b:[^:]*$`)

	// What a member has counted during a long silence makes no peak.
	r.show(70, nil, counting("a", 15, 600), silent)
	wantRow("10/s", "2,800")
	r.show(80, nil, counting("a", 15, 800), counting("b", long, 9000))
	wantRow("5/s", "9,800")
	r.Await("#command-gaps", `^$`)
	r.WantNoErrors()
}

func (r *replay) wantBoxes(want string) {
	r.t.Helper()
	const boxes = `[...document.querySelectorAll(".finding")].map(box => box.classList[1])`
	if got := r.Eval(boxes); got != want {
		r.t.Errorf("got the boxes %q, want %q", got, want)
	}
}

func TestPageShowsOneCauseOnce(t *testing.T) {
	r := openReplay(t)
	troubled := api.MemberOverview{Instance: "n1"}
	add := func(kind api.ProblemKind, doing, text string) {
		p := api.Problem{Kind: kind, Doing: doing, Err: errors.New(text), Since: second(2)}
		troubled.Status.Problems = append(troubled.Status.Problems, p)
	}
	for _, name := range []string{"a", "b", "c"} {
		add(api.ProblemSource, "wait to read source "+name, "its Open has not returned yet, so it is slow or hangs")
	}
	lost := []api.Incident{{At: second(0), Kind: "failover", Instance: "n0", Text: "was lost"}}
	r.show(5, lost, troubled)
	r.Open(r.url)
	r.Await(".finding", `^failover\s+n0 was lost\s+5 s ago.*end by itself.*source a.*source b.*source c`)
	r.Await("#verdict", `^recovering from a failover$`)
	r.Await("#entity-nav", `^$`) // a stream app has no tabs
	r.wantBoxes("mild")
	r.look("failover")

	r.show(200, lost, troubled)
	r.Await("#verdict", `^1 warning$`)
	r.Await(".finding", `Fix the source`)
	r.wantBoxes("grave")

	// The list of what is stuck takes the place of a call's box, on the tab that has it.
	troubled = counting("n1", 0, 1)
	add(api.ProblemCall, "call Till.wire", "503")
	add(api.ProblemCommand, pending.EndingHold,
		`"Till.ring" holds entity "Till/1": it has waited for 1m0s, now for the call wire`+pending.OnlyWaits)
	call := explain.Group{Sort: pending.Call, Type: "Till.wire", Count: 1, Oldest: []explain.Waiter{{Key: "Till/1"}}}
	r.answers.Store("/stuck", explain.Stuck{Groups: []explain.Group{call}})
	r.kinds = []string{"Till"}
	r.show(300, nil, troubled)
	r.Await("#stuck", `Till/1.*Fix what the entities call`)
	r.wantBoxes("")
	r.Click(`#kinds a[href$="engine"]`)
	r.Await(".finding", `^call\s+call Till.wire.*Also command`)
	r.wantBoxes("grave")
	r.WantNoErrors()
}

func TestPageGivesEachStepToItsCommand(t *testing.T) {
	r := openReplay(t, "Till")
	line := func(kind, name string, from, to int) explain.Turn {
		return explain.Turn{Kind: kind, Name: name, At: second(to), Took: second(to).Sub(second(from))}
	}
	r.show(30, nil, counting("a", 0, 1))
	r.answers.Store("/entity", explain.Entity{
		Summary: explain.Summary{Key: "Till/1"},
		At:      second(30),
		Hold:    &explain.Hold{Holder: &explain.Item{Type: "Till.holds", Since: second(20)}},
		History: []explain.Turn{
			line("step", "third", 20, 21),
			line("command", "ends", 10, 15),
			line("step", "second", 11, 15),
			line("call", "earlier", 5, 13),
			line("command", "passes", 12, 12),
			line("step", "first", 10, 11),
			line("step", "orphan", 1, 2),
		},
	})
	r.Open(r.url + "#Till/1")
	r.Await("#history", `holds command\s+running`)
	const turns = `[...document.querySelectorAll("#history li")]
		.map(turn => [...turn.querySelectorAll("b")].map(name => name.textContent).join(" "))`
	if got, want := r.Eval(turns), "holds third,ends first second,earlier,passes,Steps orphan"; got != want {
		t.Errorf("got the turns %q, want %q", got, want)
	}
	r.WantNoErrors()
}

func TestPageSaysRecoveredOnlyWithAllVnodesAndDoesNotFlap(t *testing.T) {
	r := openReplay(t)
	lost := []api.Incident{{At: second(0), Kind: "failover", Instance: "n0", Text: "was lost"}}
	restoring := api.MemberOverview{Instance: "n1", Status: api.Status{Owned: 2}}
	show := func(epoch vnode.Epoch, m api.MemberOverview) {
		r.epoch = epoch
		r.show(5, lost, m)
		r.Await("#about", fmt.Sprintf(`^epoch %d `, epoch))
	}
	r.show(5, lost, restoring)
	r.Open(r.url)
	r.Await("#verdict", `^recovering from a failover$`)
	r.Eval(`(window.said = [], new MutationObserver(() => said.push(verdict.textContent))
		.observe(verdict, { childList: true }))`)

	// The page's clock stands while the vnodes come back, and one moves on.
	r.Eval(`(window.clock = performance.now(), performance.now = () => clock)`)
	show(1, api.MemberOverview{Instance: "n1"})
	show(2, restoring)
	show(3, api.MemberOverview{Instance: "n1"})
	r.Eval(`clock += 6000`)
	r.Await("#verdict", `^recovered from a failover$`)
	if got := r.Eval("said"); got != "recovered from a failover" {
		t.Errorf("the badge has changed to %q, want one change", got)
	}

	r.Click("#pause")
	r.Await("#verdict", `^paused$`)
	r.Click("#pause")
	r.Await("#verdict", `^recovered from a failover$`)
	r.WantNoErrors()
}

func TestPageSaysWhereToTurnStatesOn(t *testing.T) {
	r := openReplay(t)
	busy := counting("a", 0, 1)
	busy.HotKeys = []api.HotKey{{Key: mask.Hidden, Vnode: 7, Rate: 20}, {Key: mask.Hidden, Vnode: 7, Rate: 10}}
	r.show(0, nil, busy)
	r.Open(r.url + "#?tab=engine")
	r.Await("#hidden-data", `monitor.Options\{States: true\}\s+to service.Main or monitor.Handler`)
	r.epoch = 1
	r.show(1, nil, busy)
	r.Await("#about", `^epoch 1 `)
	r.Await("#hot", `^\[hidden\]\s+7\s+20\s[^[]*\[hidden\]\s+7\s+10\s[^[]*$`)
	r.look("without states")
	r.WantNoErrors()
}
