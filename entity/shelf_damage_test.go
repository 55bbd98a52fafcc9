//go:build slow

package entity_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// loss keeps the pages that have some text from all turns.
type loss struct{ text atomic.Pointer[string] }

func (l *loss) begin(text string) { l.text.Store(&text) }
func (l *loss) end()              { l.text.Store(nil) }

type lossyHost struct {
	extension.Turn
	loss *loss
}

func (h lossyHost) Pages() rows.Pages { return lossyPages{h.Turn.Pages(), h.loss} }

type lossyPages struct {
	rows.Pages
	loss *loss
}

func (p lossyPages) Read(keys []string) []rows.Node {
	nodes := p.Pages.Read(keys)
	for i, n := range nodes {
		if text := p.loss.text.Load(); text != nil && bytes.Contains(n, []byte(*text)) {
			nodes[i] = nil
		}
	}
	return nodes
}

// enter lets a turn suffer the loss, and returns the function that ends that.
func (l *loss) enter(t *sheaf.Turn) (leave func()) {
	host := extension.TurnOf(t)
	extension.SetTurn(t, lossyHost{host, l})
	return func() { extension.SetTurn(t, host) }
}

// openLossy opens the app of the shelves.
func (b *branch) openLossy() *loss {
	b.t.Helper()
	l, app := new(loss), shelvesApp()
	hooks := &inside.ExtensionOf(&app).Hooks
	update, wake, rejected := app.Update, app.Wake, hooks.Rejected
	app.Update = func(t *sheaf.Turn, s *entity.State[Bank], e entity.Event) error {
		defer l.enter(t)()
		return update(t, s, e)
	}
	app.Wake = func(t *sheaf.Turn, key string, s *entity.State[Bank]) error {
		defer l.enter(t)()
		return wake(t, key, s)
	}
	hooks.Rejected = func(
		t *sheaf.Turn, key string, s *entity.State[Bank], e *entity.Event, cause error,
	) (entity.Event, error) {
		defer l.enter(t)()
		return rejected(t, key, s, e, cause)
	}
	b.open(app)
	return l
}

func (b *branch) wantLoudLoss() {
	b.t.Helper()
	wantIn(b.t, "the problems", b.problems(), "Account/a", "restore a backup")
}

// wantStop checks that the lines of a name have stopped before the one that is lost, and that nothing has followed.
func (b *branch) wantStop(name string, lost int) {
	b.t.Helper()
	got := len(b.account("a").Results)
	want(b.t, "the lines end before the lost one", got < lost, true)
	b.wantLines(numbered(name, 1, got))
	b.wantLoudLoss()
}

func TestLostPageStallsTimersUntilItIsBack(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		page := b.openLossy()
		b.arm("0s")
		page.begin("timer 15")
		b.step("a", Step{Sends: []Later{{To: "a", After: time.Minute, Step: Step{Name: "in the state"}}}})
		pass(3 * time.Minute)
		b.wantStop("timer", 15)
		b.do(crediting(1))

		page.end()
		pass(2 * time.Minute)
		b.wantLines(numbered("timer", 1, shelfLength), []string{"in the state"})
		want(t, "the problems", b.problems(), "")
		b.wantNothingPending()
	})
}

func TestLostPageStallsAReviewUntilItIsBack(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		page := b.openLossy()
		b.postpone()
		page.begin("waiter 15")
		b.sendAll(crediting(shelfLength), entity.Telling("a", write("later")))
		pass(2 * time.Minute)
		b.wantStop("waiter", 15)

		page.end()
		pass(time.Minute)
		b.wantLines(numbered("waiter", 1, shelfLength), []string{"later"})
		b.wantNothingPending()
	})
}

// The timer may be the expiry that a command of the line cancels.
func TestLostPageHaltsALineAndTheTimersBehindIt(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		page := b.openLossy()
		b.step("a", Step{Sends: []Later{{To: "a", After: time.Minute, Step: Step{Name: "expiry"}}}})
		b.lineUp()
		page.begin("line 15")
		mend(t)
		pass(10 * time.Second)
		b.step("sender", Step{Sends: []Later{{To: "a", Step: Step{Name: "later"}}}})
		pass(2 * time.Minute)
		b.wantStop("line", 15)

		page.end()
		pass(time.Minute)
		b.wantLines(numbered("line", 1, shelfLength), []string{"later", "expiry"})
		b.wantNothingPending()
	})
}

// Whichever page is lost, a Cancel that has returned true holds.
func TestCancelBesideALostPageCountsOrFails(t *testing.T) {
	for _, lost := range []string{"timer 03", "timer 06", "timer 15"} {
		t.Run(lost, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				page := b.openLossy()
				b.arm("1m")
				page.begin(lost)
				left := numbered("timer", 1, 2)
				for n := 3; n <= shelfLength; n++ {
					if _, err := b.ask("a", act{"cancel", fmt.Sprint(n)}); err != nil {
						wantIn(t, "the error", err.Error(), "restore a backup")
						left = append(left, numbered("timer", n, n)...)
					}
				}
				want(t, "most are cancelled", len(left) < shelfLength/2, true)

				page.end()
				pass(3 * time.Minute)
				b.wantLines(left)
				b.wantNothingPending()
			})
		})
	}
}

func TestDeletionFailsBesideALostPage(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		page := b.openLossy()
		b.arm("1m")
		page.begin("timer 15")
		wantIn(t, "the error", fmt.Sprint(b.try(entity.Telling("a", Shut{}))), "restore a backup")

		page.end()
		b.do(entity.Telling("a", Shut{}))
		pass(3 * time.Minute)
		_, found := b.state("Account/a")
		want(t, "a timer has revived the account", found, false)
		want(t, "the pages", b.sealedPages(), 0)
	})
}

func TestOrderForALostRowIsLoud(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		page := b.openLossy()
		b.arm("1h")
		page.begin("timer 15")
		operator{b}.order("a", "timer 15", "")
		pass(obeyTime)
		b.wantLoudLoss()
	})
}

func TestCancelInAGoroutineBesideALostPageFailsOnlyItsTurn(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		page := b.openLossy()
		b.arm("1h")
		page.begin("timer 15")
		_, err := b.ask("a", act{"cancel in a goroutine", "15"})
		want(t, "the turn fails", strings.Contains(fmt.Sprint(err), "restore a backup"), true)
	})
}
