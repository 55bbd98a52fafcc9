//go:build slow

package monitor_test

import (
	"context"
	"flag"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/saga"
)

//nolint:gochecknoglobals // a flag
var crowd = flag.Int("entities", 0, "time the pages beside this `number` of sagas that have ended")

// site is an agency on three members with real sockets, and a browser.
type site struct {
	*browsertest.Browser
	agency
	t       *testing.T
	members [3]*entity.Instance[travel]
	pages   [3]string
}

func openSite(t *testing.T, parts ...entity.Part) *site {
	s, dir := &site{Browser: browsertest.Start(t), t: t}, filepath.ToSlash(t.TempDir())
	var addresses, peers []string
	for i := range s.members {
		addresses = append(addresses, proctest.FreeAddress(t))
		peers = append(peers, fmt.Sprintf("node-%d=%s", i, addresses[i]))
	}
	var opening sync.WaitGroup
	var errs [3]error
	for i := range s.members {
		state := backend.ObjectStore("file://"+dir, fmt.Sprint("node-", i))
		state.SeedPeers = peers
		state.Cluster.Listen = addresses[i]
		state.Vnodes = backend.ListVnodes(backend.VnodeRange{First: 256 * i / 3, Last: 256*(i+1)/3 - 1})
		opening.Go(func() { s.members[i], errs[i] = sheaf.Open(t.Context(), sheaf.Config{State: state}, s.app(parts...)) })
	}
	opening.Wait()
	for i, in := range s.members {
		s.must(errs[i])
		server := httptest.NewServer(monitor.Handler(in, forAnn()))
		s.pages[i] = server.URL + "/"
		t.Cleanup(func() {
			_ = in.Close(t.Context()) // that has ended
			<-in.Done()
			server.Close()
		})
	}
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) tell(events ...entity.Event) {
	s.t.Helper()
	for _, x := range sheaf.AskAll[sheaf.Ignored](s.t.Context(), s.members[0], sheaf.Once{}, events) {
		s.must(x.Err)
	}
}

func (s *site) find(id string) {
	s.Eval(`document.getElementById("id").value = ""`)
	s.Click("#id")
	s.Press(id + browsertest.Enter)
}

// look checks a page in both widths, and takes its pictures.
func (s *site) look(name string) {
	s.t.Helper()
	for _, width := range []int{375, 1100} {
		s.SetWidth(width)
		s.WantNothingCutOff()
		s.Photograph(fmt.Sprint(name, "-", width))
	}
	s.Eval(`document.documentElement.dataset.theme = "dark"`)
	s.Photograph(name + "-dark")
	s.Eval(`document.documentElement.dataset.theme = "light"`)
	s.SetWidth(1100)
}

func TestPageLeadsToAStuckSagaAndEndsIt(t *testing.T) {
	s := openSite(t, entity.History(50, time.Hour))
	s.tell(start("17", "bob", "The Ritz"), start("18", "17", ""), approve("18"), start("19", "buggy", ""), approve("19"))
	s.Open(s.pages[1] + "#Trip/17")
	s.Await("#headline", `Waiting for the signal approval`)
	s.Click("button.signal")
	s.Click("#input")
	s.Press(`{"Approver": "kim"}`)
	s.look("question")
	s.Click("#confirm")
	s.Await("#fields", `"kim"`)
	s.tell(start("23", "eve", "The Savoy"), approve("23"), start(nasty, "bob", nasty), approve(nasty))

	// From the front page to the cause, which stays text.
	s.Open(s.pages[2])
	s.Await("#stuck", `Trip.hotel\s+3 calls`)
	s.Await("#stuck", `Account/buggy`)
	s.Await("#findings a", `Trip/`)
	s.look("front")
	s.Click(`#stuck a[href*="script"]`)
	s.Await("#headline", regexp.QuoteMeta("failed: "+hostile+`\x1b[2J\u202e\n`))
	s.look("markup")
	const harm = `window.ran || document.querySelector("main img") || /[\x1b\u202e]/.test(document.body.textContent)`
	if got := s.Eval(harm); got != "false" {
		t.Errorf("an id or an error has not stayed text: %s", got)
	}

	// Browse, follow a command, and search.
	s.Click(`#kinds a[href$="Trip"]`)
	s.Await("#view", `Trip/19`)
	s.look("kind")
	s.Click(`#view a[href="#Trip/19"]`)
	s.Click("#sent a")
	s.Await("#headline", `^Account/buggy.*no currency`)
	s.look("command")
	_, err := saga.Result[Trip](t.Context(), s.members[0], "18")
	s.must(err)
	s.find("17")
	s.Await("#view", `Account/17.*Trip/17`)
	s.Click(`#view a[href="#Trip/17"]`)
	s.Await("#headline", `Running hotel for .*Attempt 1 failed: The Ritz answers 503.*next attempt is in 2 h`)
	s.look("stuck")

	// Only a confirmed action happens.
	s.Click("button.cancel")
	s.Click("#back")
	s.mended.Store(true)
	s.Click("button.retry")
	s.Click("#confirm")
	s.Await("#headline", `All steps are done`)
	s.look("done")
	s.Open(s.pages[0] + "guest/#Trip/23")
	s.Await("#headline", `does not know you as an operator`)
	s.WantNoErrors()
}

// endSagas leaves some sagas that have ended, each with the timer of its removal.
func (s *site) endSagas(ctx context.Context, n int) {
	p, err := s.members[0].Producer(ctx, "crowd")
	s.must(err)
	for i := range n {
		id := fmt.Sprint("r", i)
		_, err = p.Send(ctx, entity.Telling(id, saga.Start[Refund]{}))
		s.must(err)
		_, err = p.Send(ctx, entity.Telling(id, saga.Cancel[Refund]{}))
		s.must(err)
	}
	s.must(s.members[0].Flush(ctx))
}

func TestEachPageLoadsWithinASecondInACrowd(t *testing.T) {
	if *crowd == 0 {
		t.Skip("it measures real time: give -entities 1000000")
	}
	s := openSite(t)
	s.endSagas(t.Context(), *crowd)
	timed := func(what string, do func(), selector, pattern string) {
		began := time.Now()
		do()
		s.Await(selector, pattern)
		if took := time.Since(began).Round(time.Millisecond); took > time.Second {
			t.Errorf("%s: %v, want at most a second", what, took)
		} else {
			t.Logf("%s: %v", what, took)
		}
	}
	for i, page := range s.pages {
		id := fmt.Sprint(17 + i)
		s.mended.Store(false)
		s.tell(start(id, "bob", "The Ritz"), approve(id))
		s.Open(s.pages[(i+1)%3] + "#Trip/" + id)
		s.Await("#headline", `failed`)

		timed("the front page", func() { s.Open(page) }, "#stuck", `Trip/`+id)
		timed("the entity", func() { s.Click("#stuck a") }, "#headline", `The Ritz answers 503`)
		s.Photograph("without a history")
		s.mended.Store(true)
		s.Click("button.retry")
		s.Click("#confirm")
		s.Await("#headline", `All steps are done`)
		timed("a kind", func() { s.Click(`#kinds a[href$="Refund"]`) }, "#view", `Refund/r`)
		timed("a search", func() { s.find(fmt.Sprint("r", *crowd-1)) }, "#headline", `undone.*removed in 7 days`)
	}

	// A rare kind may be in any vnode. Its page comes at once, and fills while all states are read.
	began := time.Now()
	timed("a rare kind", func() { s.Click(`#kinds a[href$="Trip"]`) }, "#view h2", `^Trip$`)
	s.Await("#view", `(Trip/1.*){3}days.\s*As of [\d:]+.$`)
	t.Log("all entities of the rare kind:", time.Since(began).Round(time.Millisecond))
	s.WantNoErrors()
}
