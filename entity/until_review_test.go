//go:build slow

package entity_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Each small claim that is served lets all large ones look again, which takes many epochs.
func TestLongReviewDelaysNoOtherEntity(t *testing.T) {
	const claims, neighbours = 300, 20
	inBubble(t, func(t *testing.T, b *branch) {
		var served, woken, servedBefore int // the one vnode writes them
		b.vnodes = 1
		b.open(claimsApp(repertoire{
			"small": func(t *entity.Turn, a *Account, _ string) (string, error) {
				err := t.Until(a.Cents > 0, time.Hour)
				a.Cents--
				served++
				return "", err
			},
			"fund": func(t *entity.Turn, a *Account, _ string) (string, error) {
				a.Cents = claims
				for id := range neighbours {
					entity.Send(t, fmt.Sprint(id), act{Name: "buy"})
				}
				return "", nil
			},
			"buy": func(t *entity.Turn, _ *Account, _ string) (string, error) {
				err := addStock(t, 1)
				woken++
				servedBefore = served
				return "", err
			},
		}))
		for i := range claims {
			b.pour(1, claiming(claim{Cents: 2*claims + i}))
		}
		b.pour(claims, entity.Telling("a", act{Name: "small"}))
		b.sendAll(entity.Telling("a", act{Name: "fund"}))
		pass(5 * time.Second)
		want(t, "the served claims, and the neighbours", [2]int{served, woken}, [2]int{claims, neighbours})
		if servedBefore == claims {
			t.Error("the step of a neighbour has waited for the last review")
		}
	})
}

// No condition is near the time-out of a turn, but together they take twice as long.
func TestReviewOfAllWaitersIsNoTurnThatTimesOut(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		looks := make([]int, 2000)
		b.open(claimsApp(repertoire{"wait": func(t *entity.Turn, a *Account, arg string) (string, error) {
			i, _ := strconv.Atoi(arg)
			if a.Cents > 0 {
				looks[i]++
				<-time.After(10 * time.Millisecond)
			}
			err := t.Until(a.Cents > 0 && i == len(looks)-1, time.Hour)
			t.Delete()
			return "", err
		}}))
		b.do(entity.Telling("a", write("opened")))
		for i := range looks {
			b.pour(1, entity.Telling("a", act{"wait", strconv.Itoa(i)}))
		}
		b.sendAll(crediting(1))
		pass(time.Minute)
		unready := looks[:len(looks)-1]
		want(t, "the fewest and the most looks", [2]int{slices.Min(unready), slices.Max(unready)}, [2]int{1, 1})
		want(t, "the items", b.listed(), 0)
	})
}
