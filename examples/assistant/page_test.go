package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
)

var rounds = flag.Int("rounds", 50, "rounds of the conversation in the browser; each 50 have all mishaps")

func TestPageGoesOnWithOneDisk(t *testing.T)      { converse(t, "a") }
func TestPageGoesOnWithThreeMembers(t *testing.T) { converse(t, "a", "b", "c") }

// converse judges the program only by what the browser shows, and by what the other services get.
func converse(t *testing.T, members ...string) {
	tab, o := browsertest.Start(t), newOutside(t)
	v := &visitor{t: t, tab: tab, outside: o, site: startSite(t, o, members)}
	defer tab.Open("about:blank") // the balancer waits for the streams
	v.open()
	mishaps := map[int]string{
		3: "stall kill", 9: "stall reload kill", 15: "stall stop", 21: "mail deploy", 27: "mail mute",
		33: "mail reload", 39: "mail decline", 45: "stall kill mail",
	}
	for n := 1; n <= *rounds; n++ {
		words := "plain"
		if n%5 == 0 {
			words = "mail"
		}
		if mishap, ok := mishaps[n%50]; ok {
			words = mishap
		}
		v.round(n, words)
	}
	v.reload()
	v.wantTranscript()
	o.wantEmails(v.emails...)
	t.Logf("%d rounds, %d messages, %d emails, %d versions", *rounds, len(v.shown), len(v.emails), v.site.version)

	tab.Await("#topics", "^1 plain$")
	tab.Photograph("assistant")
	tab.SetWidth(360)
	tab.WantNothingCutOff()
}

// visitor uses the page, and remembers what must come of that.
type visitor struct {
	t       *testing.T
	tab     *browsertest.Browser
	outside *outside
	site    *site

	shown, emails []string
}

// watcher looks at each change of the page, so it finds text that is doubled or mixed even for a moment.
const watcher = `window.faults = [], new MutationObserver(() => {
	const answers = [...document.querySelectorAll(".assistant, .draft")].slice(-3).map(p => p.textContent);
	const parts = answers.map(text => text.match(/^(.*?) #\d+: (.*)$/s)).filter(Boolean);
	if (new Set(parts.map(part => part[1])).size < parts.length || parts.some(part => !%q.startsWith(part[2]))) {
		faults.push(answers);
	}
}).observe(messages, {childList: true, subtree: true})`

func (v *visitor) open() {
	v.tab.Open(v.site.url + "/?c=long")
	v.tab.Eval(fmt.Sprintf("("+watcher+")", firstHalf+secondHalf))
}

func (v *visitor) reload() {
	v.wantNoFaults()
	v.open()
}

// wantNoFaults also fails if the page has reloaded itself, since the watcher is then gone.
func (v *visitor) wantNoFaults() {
	if got := v.tab.Eval("JSON.stringify(window.faults)"); got != "[]" {
		v.t.Fatalf("the watcher has the faults %s", got)
	}
	v.tab.WantNoErrors()
}

func (v *visitor) round(n int, words string) {
	has := func(word string) bool { return strings.Contains(words, word) }
	question := fmt.Sprint(n, " ", words)
	v.tab.Click("#text:read-write")
	v.tab.Eval(fmt.Sprintf("text.value = %q", question))
	v.tab.Click("#send:enabled")
	v.shown = append(v.shown, question)

	if has("stall") {
		caller := receive(v.t, v.outside.hangs, "the call of the model")
		v.tab.Await(".draft", firstHalf+"$")
		if has("reload") {
			v.reload()
			v.tab.Await(".draft", "^"+question+" #1: "+firstHalf+"$")
		}
		if has("stop") {
			v.tab.Click("#stop")
		} else {
			back := v.site.kill(caller)
			defer back()
			v.tab.Await(".draft", "#[2-9]: "+firstHalf+"$")
			v.outside.seen <- true
		}
		receive(v.t, v.outside.freed, "the end of the call")
	}
	if has("stop") {
		v.shown = append(v.shown, question+" #1: "+firstHalf, "Stopped.")
	} else {
		v.awaitAnswer(question)
	}

	switch {
	case has("decline"):
		v.tab.Click("#decline")
		v.shown = append(v.shown, "Declined, so nothing was sent.")
	case has("mail"):
		if has("deploy") {
			v.site.deploy()
		}
		if has("reload") {
			v.reload()
			v.tab.Await(".proposal:has(#approve)", question)
		}
		v.outside.wantEmails(v.emails...) // none leaves before its approval
		v.tab.Click("#approve")
		if has("mute") { // the email has left, and the program never learns it
			back := v.site.kill(receive(v.t, v.outside.hangs, "the email"))
			defer back()
			receive(v.t, v.outside.freed, "the end of the call")
		}
		v.emails = append(v.emails, question)
		v.shown = append(v.shown, "Approved.", "The email was sent.")
		v.awaitAnswer(fmt.Sprint("sent ", n))
	}
	v.wantTranscript()
}

func (v *visitor) awaitMessage(n int) {
	v.tab.Await(fmt.Sprintf("#messages > p:nth-of-type(%d):not(.draft)", n), ".")
}

func (v *visitor) awaitAnswer(subject string) {
	v.awaitMessage(len(v.shown) + 1)
	v.shown = append(v.shown, v.outside.lastAnswer(subject))
}

func (v *visitor) wantTranscript() {
	v.awaitMessage(len(v.shown))
	texts := v.tab.Eval(`JSON.stringify([...messages.querySelectorAll("p")].map(p => p.innerText))`)
	var got []string
	if err := json.Unmarshal([]byte(texts), &got); err != nil || !slices.Equal(got, v.shown) {
		v.t.Fatalf("the page shows %q (%v), want %q", got, err, v.shown)
	}
	v.wantNoFaults()
}
