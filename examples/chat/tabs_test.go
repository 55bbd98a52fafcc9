package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// grace is how long a presence outlasts its connection.
const grace = 15 * time.Second

// talker lets a tab send a message through its form every two seconds, and notes each break of its stream.
const talker = `(() => {
	Object.assign(window, {said: 0, isTalking: true, breaks: []});
	setInterval(() => {
		if (!isTalking || document.querySelector("#send").disabled) return;
		text.value = ++said;
		text.dispatchEvent(new Event("input"));
		document.querySelector("form").requestSubmit();
	}, 2000);

	const status = document.querySelector("#status");
	let lostAt;
	new MutationObserver(() => {
		if (status.className === "live") breaks.push(Date.now() - lostAt);
		else lostAt = Date.now();
	}).observe(status, {attributes: true});
})()`

// crowd is ten tabs of one browser in one room.
type crowd struct {
	t    *testing.T
	site *site
	tabs []*browsertest.Browser
}

func nameOf(tab int) string { return fmt.Sprint("Tab ", tab) }

func gather(t *testing.T, s *site, first *browsertest.Browser) *crowd {
	c := &crowd{t: t, site: s}
	for i := range 10 {
		tab := first.NewTab()
		tab.Open(s.url + "/chat.css")
		tab.Eval(fmt.Sprintf("sessionStorage.name = %q", nameOf(i)))
		tab.Open(s.url)
		tab.Await("#status", "live")
		tab.Await("#here", fmt.Sprintf("^%d here", i+1))
		c.tabs = append(c.tabs, tab)
	}
	for _, tab := range c.tabs {
		tab.Eval(talker)
	}
	return c
}

func numberIn(tab *browsertest.Browser, expression string) int {
	n, _ := strconv.Atoi(tab.Eval(expression))
	return n
}

// awaitTalk waits until the first tab shows two further messages of each tab, so one was sent from now on.
// It looks at no other tab, since the browser would draw that.
func (c *crowd) awaitTalk(when string) {
	c.t.Helper()
	const counts = `Object.groupBy(messages.querySelectorAll("article .from"), from => from.textContent)`
	const hasGrown = `Object.entries(` + counts + `)
		.filter(([name, all]) => all.length >= (before[name]?.length ?? 0) + 2).length`
	began := time.Now()
	c.tabs[0].Eval("void (window.before = " + counts + ")")
	c.site.await("all tabs talk "+when, func() bool { return numberIn(c.tabs[0], hasGrown) == len(c.tabs) })
	c.t.Logf("%s, all tabs have talked within %v", when, time.Since(began).Round(100*time.Millisecond))
}

// wantOneTranscript stops the talk. All tabs must then have each message once, and in the same order.
func (c *crowd) wantOneTranscript() (messages int) {
	var said []int
	for _, tab := range c.tabs {
		tab.Eval("isTalking = false")
		tab.Await("#send:enabled", ".")
		said = append(said, numberIn(tab, "said"))
		messages += said[len(said)-1]
	}

	awaitMessage(c.tabs[0], messages)
	transcript := rowsOf(c.t, c.tabs[0], "article")
	heard := map[string]int{}
	for i, message := range transcript {
		heard[message.From]++
		if message.Text != strconv.Itoa(heard[message.From]) {
			c.t.Fatalf("message %d is %q, want number %d of that tab", i+1, message, heard[message.From])
		}
	}
	for i, tab := range c.tabs {
		if heard[nameOf(i)] != said[i] {
			c.t.Errorf("%s has said %d messages, and %d are shown", nameOf(i), said[i], heard[nameOf(i)])
		}
		wantShown(c.t, tab, transcript)
		tab.Await("#problem", "^$")
	}
	return messages
}

// wantNobodyHasLeft also fails if a tab has joined twice.
func (c *crowd) wantNobodyHasLeft() {
	var names []string
	var want []post
	for i := range c.tabs {
		names = append(names, nameOf(i))
		want = append(want, post{nameOf(i), "has joined"})
	}
	for _, tab := range c.tabs {
		tab.Await("#here", "^10 here: "+strings.Join(names, ", ")+"$")
		if got := rowsOf(c.t, tab, ".notice"); !slices.Equal(got, want) {
			c.t.Fatalf("got the notices %q, want %q", got, want)
		}
	}
}

// closeLast returns how long the first tab has needed to show that the last has left.
func (c *crowd) closeLast() time.Duration {
	first, last := c.tabs[0], len(c.tabs)-1
	first.Eval(`window.leftAt = 0`)
	first.Eval(`new MutationObserver(() => leftAt ||= Date.now()).observe(messages, {childList: true})`)
	c.tabs[last].Eval("0") // the driver turns to the tab before the clock runs
	began := time.Now()
	c.tabs[last].Close()
	c.tabs = c.tabs[:last]

	first.Await("#messages > :last-child", "^"+nameOf(last)+" has left")
	first.Await("#here", fmt.Sprintf("^%d here", last))
	return time.UnixMilli(int64(numberIn(first, "leftAt"))).Sub(began)
}

// opensSockets tells for the two routes whether the page in a tab gets a socket.
func opensSockets(tab *browsertest.Browser, site string) string {
	const try = `["live", "join?visit={\"Name\":\"Eve\"}"].forEach((route, i) => {
		const socket = new WebSocket(%q.replace("http", "ws") + "/rooms/other/" + route);
		const note = word => document.querySelectorAll("b")[i].textContent ||= word;
		socket.onmessage = () => note("open;");
		socket.onclose = () => note("refused;");
	})`
	tab.Eval(`document.body.innerHTML = "<b></b><b></b>"`)
	tab.Eval(fmt.Sprintf(try, site))
	tab.Await("body", ";.*;")
	return tab.Eval("document.body.innerText")
}

func wantOtherOriginRefused(t *testing.T, s *site, tab *browsertest.Browser) {
	tab.Open(s.url + "/nothing") // an error page, which has no script of its own
	if got := opensSockets(tab, s.url); got != "open;open;" {
		t.Errorf("a page of the site: got %s", got)
	}

	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<!doctype html><body>")
	}))
	defer stranger.Close()
	tab.Open(stranger.URL)
	if got := opensSockets(tab, s.url); got != "refused;refused;" {
		t.Errorf("a page of another origin: got %s", got)
	}
}

func TestTenTabsChatThroughKillsAndARollout(t *testing.T) {
	s := startSite(t)
	spare := browsertest.Start(t)
	c := gather(t, s, spare)

	// Each member is hit, and so are the room's owner and the coordinator. The first stays away beyond a grace.
	c.awaitTalk("at first")
	for i := range s.members {
		s.members[i].Kill()
		killed := time.Now()
		c.awaitTalk(fmt.Sprint("after the kill of member ", i))
		if i == 0 {
			<-time.After(grace + 10*time.Second - time.Since(killed))
		}
		s.start(i, 1)
		c.awaitTalk("after its return")
	}
	for i := range s.members {
		s.must(proctest.Terminate(s.members[i]))
		s.start(i, 2)
		c.awaitTalk(fmt.Sprint("after the deploy of member ", i))
	}
	<-time.After(grace + 5*time.Second) // a presence that was not resumed would leave in this time

	messages := c.wantOneTranscript()
	c.wantNobodyHasLeft()
	var breaks, longest int
	for _, tab := range c.tabs {
		breaks += numberIn(tab, "breaks.length")
		longest = max(longest, numberIn(tab, "Math.max(0, ...breaks)"))
	}
	if breaks < len(c.tabs) {
		t.Errorf("the streams have had only %d breaks, although each member has gone twice", breaks)
	}
	t.Logf("%d messages; %d breaks of a stream, the longest of %d ms", messages, breaks, longest)

	for range 3 {
		took := c.closeLast().Round(time.Millisecond)
		t.Logf("a closed tab has left after %v", took)
		if took > time.Second {
			t.Error("want at most a second")
		}
	}
	wantOtherOriginRefused(t, s, spare)
}
