package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/service"
)

// These make the test's program a single server, or a member of some version.
const (
	asServer  = "SHEAF_TEST_CHAT_SERVER"
	asVersion = "SHEAF_TEST_CHAT_VERSION"
)

func runMember(version int) {
	app := newApp()
	app.Version = version
	service.Main(app, sheaf.Config{}, monitor.Options{}, routes)
}

func TestMain(m *testing.M) {
	version, err := strconv.Atoi(os.Getenv(asVersion))
	switch {
	case err == nil:
		runMember(version)
	case os.Getenv(asServer) != "":
		main()
	default:
		m.Run()
	}
}

func startServer(t *testing.T, address, dir string) *subprocess.Process {
	cmd := exec.Command(os.Args[0], "-listen", address, "-state", dir)
	cmd.Env = append(os.Environ(), asServer+"=1", "SHEAF_FIRST_START=true")
	listens := make(chan string, 1)
	cmd.Stdout = proctest.Lines(func(line string) { listens <- line })
	server := proctest.Start(t, cmd)
	select {
	case <-listens:
	case <-time.After(time.Minute):
		t.Fatal("the server has not started")
	}
	return server
}

// script returns messages that would break a page, or a stream of events, if they did not stay text.
func script(n int) (all []post) {
	names := []string{"Ann", "Bob", "<i>Cid</i>", "Zoë"}
	texts := []string{
		"Shall we meet at noon?",
		`<b>bold</b> &amp; <img src=x onerror="throw 1"><script>throw 2</script>`,
		"two\n  lines",
		"no event\n\nevent: gap\ndata: null",
		`Grüße, "quotes" and a \n`,
	}
	for i := range n {
		all = append(all, post{names[i%len(names)], fmt.Sprintf("%d. %s", i+1, texts[i%len(texts)])})
	}
	return all
}

// deliver posts a message until the server has confirmed it.
func deliver(ctx context.Context, site string, key int, message post) {
	body, _ := json.Marshal(message)
	for ctx.Err() == nil {
		<-time.After(10 * time.Millisecond)
		r, _ := http.NewRequestWithContext(ctx, http.MethodPost, site+"/rooms/lobby/messages", bytes.NewReader(body))
		r.Header = http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {fmt.Sprint(key)}}
		if response, err := http.DefaultClient.Do(r); err == nil {
			response.Body.Close()
			if response.StatusCode == http.StatusNoContent {
				return
			}
		}
	}
}

// rowsOf scrolls back to the first row, and returns those of a selector as the browser has laid them out.
func rowsOf(t *testing.T, tab *browsertest.Browser, selector string) (all []post) {
	t.Helper()
	for tab.Eval("earlier.hidden") == "false" {
		tab.Click("#earlier")
		tab.Await("main:has(#earlier:enabled)", ".")
	}
	const rows = `JSON.stringify([...messages.querySelectorAll(%q)].map(row =>
		({From: row.querySelector(".from").innerText, Text: row.querySelector(".text").innerText})))`
	if err := json.Unmarshal([]byte(tab.Eval(fmt.Sprintf(rows, selector))), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// awaitMessage waits for a message of a user, by its number among those that the page has.
func awaitMessage(tab *browsertest.Browser, n int) {
	tab.Await(fmt.Sprintf("#messages article:nth-of-type(%d)", n), ".")
}

// wantShown compares all messages of the users.
func wantShown(t *testing.T, tab *browsertest.Browser, want []post) {
	t.Helper()
	tab.Await("#messages article:last-of-type .text", "^"+regexp.QuoteMeta(want[len(want)-1].Text)+"$")
	got := rowsOf(t, tab, "article")
	if len(got) != len(want) {
		t.Fatalf("the page shows %d messages, want %d", len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("message %d is %q, want %q", i+1, got[i], want[i])
		}
	}
	tab.WantNoErrors()
}

func TestPageShowsEachMessageOnceThroughKills(t *testing.T) {
	steady, reloaded := browsertest.Start(t), browsertest.Start(t)
	address, dir := proctest.FreeAddress(t), t.TempDir()
	site, server := "http://"+address, startServer(t, address, dir)
	steady.Open(site)
	reloaded.Open(site)
	steady.Eval("window.neverReloaded = true")

	// Each mishap comes while both pages are connected, and a writer posts.
	kill := func() {
		server.Kill()
		server = startServer(t, address, dir)
	}
	const each = 250
	all := script(4 * each)
	var writer sync.WaitGroup
	t.Cleanup(writer.Wait)
	for round, mishap := range []func(){kill, func() { reloaded.Open(site) }, kill, kill} {
		steady.Await("#status", "live")
		reloaded.Await("#status", "live")
		first := round * each
		writer.Go(func() {
			for i := first; i < first+each; i++ {
				deliver(t.Context(), site, i, all[i])
			}
		})
		awaitMessage(steady, first+20)
		mishap()
		awaitMessage(steady, first+each)
	}

	// What a user sends during a deploy arrives after it.
	if err := proctest.Terminate(server); err != nil {
		t.Fatal(err)
	}
	steady.Await("#status", "connecting")
	steady.Click("#text")
	steady.Press("still there?" + browsertest.Enter)
	server = startServer(t, address, dir)
	all = append(all, post{"Guest", "still there?"})

	wantShown(t, steady, all)
	wantShown(t, reloaded, all)
	if steady.Eval("window.neverReloaded") != "true" {
		t.Error("a restart has made the page start afresh")
	}
	steady.Photograph("chat")
	steady.SetWidth(360)
	steady.WantNothingCutOff()
	steady.Photograph("chat-narrow")

	// Another store does not continue the pages' cursors, so they drop what they have.
	server.Kill()
	startServer(t, address, t.TempDir())
	writer.Go(func() { deliver(t.Context(), site, 0, post{"Ann", "afresh"}) })
	steady.Await("#messages article .text", "afresh")
	wantShown(t, steady, []post{{"Ann", "afresh"}})
}

func TestPageSaysWhoJoinsTypesAndLeaves(t *testing.T) {
	guest := browsertest.Start(t)
	address := proctest.FreeAddress(t)
	startServer(t, address, t.TempDir())
	guest.Open("http://" + address)
	guest.Await("#here", "^1 here: Guest$")
	other := guest.NewTab()
	other.Open("http://" + address)
	other.Await("#here", "^2 here: Guest, Guest$")

	// Another name is another visit, and stays text.
	const name = `<img src=x onerror="throw 1">`
	other.Eval(`document.querySelector("#name").select()`)
	other.Press(name + browsertest.Tab)
	guest.Await("#here", "^2 here: "+regexp.QuoteMeta(name)+", Guest$")

	other.Press("Hello")
	guest.Await("#typing", "^"+regexp.QuoteMeta(name)+" is typing…$")
	guest.Photograph("chat-typing")
	other.Await("#typing", "^$")
	other.Press(browsertest.Enter)
	guest.Await("#messages article .text", "Hello")
	guest.Await("#typing", "^$")
	other.WantNoErrors()

	other.Close()
	guest.Await("#here", "^1 here: Guest$")
	guest.Await("#messages > :nth-child(6)", "has left")
	got := rowsOf(t, guest, ".notice")
	slices.SortFunc(got[2:4], func(a, b post) int { return strings.Compare(a.From, b.From) }) // these two race
	const joined, left = "has joined", "has left"
	want := []post{{"Guest", joined}, {"Guest", joined}, {name, joined}, {"Guest", left}, {name, left}}
	if !slices.Equal(got, want) {
		t.Errorf("got the notices %q, want %q", got, want)
	}
	guest.WantNoErrors()
}
