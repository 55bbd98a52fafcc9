package entity_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// bar lets the turns of an account time out until its key is barred, for 200 s.
func (b *branch) bar(id string) {
	bug := "bar " + b.t.Name()
	end := make(chan struct{})
	hung.Store(bug, end)
	b.t.Cleanup(func() {
		hung.Delete(bug)
		close(end)
	})
	for range 3 {
		_ = b.try(entity.Telling(id, Step{Bug: bug})) // it times out
	}
}

func TestCommandToABarredKeyOvertakesNoneThatWaits(t *testing.T) {
	slowtest.Costly(t)
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		b.step("sender", Step{Sends: []Later{{To: "a", Step: Step{Name: "first", Bug: bugOf(t)}}}})
		pass(time.Second)
		b.bar("a")
		b.step("sender", Step{Sends: []Later{{To: "a", Step: Step{Name: "second"}}}})
		pass(30 * time.Minute)
		b.wantResults("a", "")
		mend(t)
		pass(time.Minute)
		b.wantResults("a", "first, second")
	})
}
