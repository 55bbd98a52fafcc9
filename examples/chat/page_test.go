package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

const asServer = "SHEAF_TEST_CHAT_SERVER"

func TestMain(m *testing.M) {
	if os.Getenv(asServer) != "" {
		main()
		return
	}
	m.Run()
}

func startServer(t *testing.T, address, dir string) *subprocess.Process {
	cmd := exec.Command(os.Args[0], "-listen", address, "-state", dir)
	cmd.Env = append(os.Environ(), asServer+"=1")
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

// wantShown scrolls back to the first message, and compares all as the browser has laid them out.
func wantShown(t *testing.T, tab *browsertest.Browser, want []post) {
	t.Helper()
	tab.Await(fmt.Sprintf(`[data-number="%d"]`, len(want)), ".")
	for tab.Eval("earlier.hidden") == "false" {
		tab.Click("#earlier")
		tab.Await("main:has(#earlier:enabled)", ".")
	}
	const rows = `JSON.stringify([...messages.children].map(row =>
		({From: row.querySelector(".from").innerText, Text: row.querySelector(".text").innerText})))`
	var got []post
	if err := json.Unmarshal([]byte(tab.Eval(rows)), &got); err != nil || len(got) != len(want) {
		t.Fatalf("the page shows %d messages (%v), want %d", len(got), err, len(want))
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
		steady.Await(fmt.Sprintf(`[data-number="%d"]`, first+20), ".")
		mishap()
		steady.Await(fmt.Sprintf(`[data-number="%d"]`, first+each), ".")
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
	steady.Await("#messages .text", "afresh")
	wantShown(t, steady, []post{{"Ann", "afresh"}})
}
