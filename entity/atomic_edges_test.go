package entity_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// The second step finds the call and the timer of the first in its draft, and then runs twice.
func TestStepsToOneEntityDrawTheirOwnNumbers(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := slowService(time.Second, nil)
		b.open(dealing(s, repertoire{"book": func(t *entity.Turn, a *Account, plan string) (string, error) {
			entity.Call(t, payment{"fee"})
			a.Standing = entity.SendAfter(t, time.Minute, "log", credit{1})
			_, err := runSteps(t, a, plan)
			return fmt.Sprint(a.Standing), err
		}}))
		reply, err := b.deal("teller", "run", "a:book a:book:b:add:1")
		must(t, err)
		first, second, _ := strings.Cut(reply, " ")
		want(t, "the timers have one number", first == second, false)

		pass(2 * time.Minute)
		calls, _ := s.counts()
		want(t, "the ids of calls", calls, 2)
		b.wantCents("log=2 b=1")
	})
}
