//go:build slow

package monitor_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
)

// showCalls gives the entity Till/1 some calls, each with a button that fails it.
func (r *replay) showCalls(ids ...string) {
	e := explain.Entity{Summary: explain.Summary{Key: "Till/1"}, Operator: "ann"}
	for _, id := range ids {
		action := explain.Action{Verb: explain.Fail, Key: e.Key, Target: id}
		offer := explain.Offer{Action: action, Label: "Fail", Effect: "Fails the call " + id + ".", Input: "Reason"}
		e.Pending = append(e.Pending, explain.Item{ID: id, Type: "wire-" + id, Offers: []explain.Offer{offer}})
	}
	r.answers.Store("/entity", e)
}

func failButton(id string) string { return fmt.Sprintf(`[data-key=%q] .offer`, id) }

func openCalls(t *testing.T, ids ...string) *replay {
	r := openReplay(t, "Till")
	r.show(0, nil, counting("a", 0, 1))
	r.showCalls(ids...)
	r.answers.Store("/action", struct{ Done string }{"It has failed."})
	r.Open(r.url + "#Till/1")
	return r
}

func (r *replay) wantActions(want int32, isAsking bool) {
	r.t.Helper()
	asks := r.Eval(`document.getElementById("question").open`)
	if got := r.actions.Load(); got != want || asks != fmt.Sprint(isAsking) {
		r.t.Errorf("got %d actions and an open question: %s; want %d and %t", got, asks, want, isAsking)
	}
}

func TestPageCountsADoubleClickOnce(t *testing.T) {
	r := openCalls(t, "a", "b")

	// This puts the button where its question will have the one that confirms.
	r.Click(failButton("a"))
	r.Eval(`((box) => document.styleSheets[0].insertRule(
		'[data-key="a"] .offer { position: fixed; left: ' + box.x + 'px; top: ' + box.y + 'px }'
	))(document.getElementById("confirm").getBoundingClientRect())`)
	r.Click("#back")

	r.DoubleClick(failButton("a"))
	r.wantActions(0, true)
	<-time.After(time.Second) // or the next click would be the third of these
	r.DoubleClick("#confirm")
	r.Await("#notice", "It has failed")
	r.wantActions(1, false)
	r.WantNoErrors()
}

func TestPageKeepsAnActionOnItsRow(t *testing.T) {
	r := openCalls(t, "a", "b")
	r.PointAt(failButton("a"))

	// A person clicks within the time of a reaction, however busy this machine is: the page's clock stands.
	r.Eval(`new MutationObserver(() => {
		if (!document.querySelector('[data-key="new"]')) return;
		for (let timer = setTimeout(() => {}); timer > 0; timer--) clearInterval(timer);
	}).observe(document.getElementById("view"), { childList: true, subtree: true })`)
	<-time.After(time.Second) // the person looks
	r.showCalls("new", "a", "b")
	r.Await("#pending", "wire-new")
	r.ClickMouse()
	r.Await("#notice", "have just moved")
	r.wantActions(0, false)

	// The keyboard's focus moves with its row, and a click after a look counts.
	r.Open(r.url + "?again#Till/1")
	r.Await("#pending", "wire-new")
	r.TabTo(failButton("a"))
	r.showCalls("newer", "new", "a")
	r.Await("#pending", "wire-newer")
	r.Press(browsertest.Enter)
	r.Await("#effect", `^Fails the call a\.$`)
	r.SetWidth(320)
	r.PointAt("#confirm")
	r.Photograph("a question on a phone")
	r.Click("#back")
	r.PointAt(failButton("new"))
	<-time.After(2 * time.Second)
	r.ClickMouse()
	r.Await("#effect", `^Fails the call new\.$`)
	r.WantNothingCutOff()
	r.WantNoErrors()
}
