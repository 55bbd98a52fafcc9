//go:build slow

package signals_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestOnlyTheApprovedRevisionIsPublished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newApp(), 1)
		published := func() int { return c.States()["Article/a"].Of.Article.Published }
		c.Send(entity.Telling("a", approve{1}), entity.Telling("a", publish{1}))
		c.Send(entity.Telling("a", publish{2}), entity.Telling("a", publish{3}))
		c.Skip(71 * time.Hour)
		equal(t, "after an early approval", published(), 1)
		c.Send(entity.Telling("a", approve{2}))
		equal(t, "after the next approval", published(), 2)
		c.Skip(2 * time.Hour)
		if got := c.Rejected(); len(got) != 1 || !errors.Is(got[0].Err, entity.ErrTimeout) {
			t.Errorf("got the rejections %v, want the time-out of revision 3", got)
		}
	})
}

func TestOrderTakesOneWebhookInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newApp(), 1)
		mux := http.NewServeMux()
		mux.Handle("POST /{id}", web.Ask[pay](c.Member(0), web.Config[entity.Event]{}))
		post := func(id, key string) int {
			r := httptest.NewRequest(http.MethodPost, "/"+id, strings.NewReader(`{"Cents": 900}`))
			r.Header.Set("Content-Type", "application/json")
			r.Header.Set("Idempotency-Key", key)
			w := httptest.NewRecorder()
			mux.ServeHTTP(w, r)
			return w.Code
		}
		confirm := func(id string) error { return entity.Tell(t.Context(), c.Member(0), id, webhook{"paid"}) }

		c.Send(entity.Asking("early", pay{900}), entity.Telling("early", webhook{"paid"}))
		equal(t, "a long wait", post("punctual", "a"), http.StatusServiceUnavailable)
		equal(t, "a second payment", post("punctual", "b"), http.StatusUnprocessableEntity)
		equal(t, "the webhook", confirm("punctual"), nil)
		equal(t, "its double is refused", errors.Is(confirm("punctual"), errClosed), true)
		equal(t, "the retry", post("punctual", "a"), http.StatusOK)

		post("late", "a")
		c.Skip(72 * time.Hour)
		equal(t, "a late webhook is refused", errors.Is(confirm("late"), errClosed), true)
		equal(t, "the retry after the deadline", post("late", "a"), http.StatusUnprocessableEntity)
		for id, want := range map[string]string{"early": "paid", "punctual": "paid", "late": "expired"} {
			equal(t, id, c.States()["Order/"+id].Of.Order.Status, want)
		}
	})
}

func TestPoolGivesThreeLeasesAndTakesThemBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newApp(), 1)
		leases := func() string { return fmt.Sprint(slices.Sorted(maps.Keys(c.States()["Pool/p"].Of.Pool.Leases))) }
		for range 5 {
			c.Send(entity.Asking("p", acquire{By: time.Now().Add(time.Hour)}))
		}
		equal(t, "at first", leases(), "[1 2 3]")
		c.Send(entity.Telling("p", release{2}), entity.Telling("p", release{2}))
		equal(t, "after a release and its repeat", leases(), "[1 3 4]")
		c.Skip(11 * time.Minute)
		equal(t, "after their time", leases(), "[5]")
	})
}

func TestPoolServesNoCallerThatHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newApp(), 1)
		for i := range 4 {
			_, err := takeSlot(t.Context(), c.Member(0))
			equal(t, "it has timed out", errors.Is(err, entity.ErrTimeout), i == 3)
		}
		c.Send(entity.Telling("gpu", release{1}))
		equal(t, "the leases", len(c.States()["Pool/gpu"].Of.Pool.Leases), 2)
	})
}

func TestAuctionEndsAtItsLatestDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := sheaftest.NewCluster(t, newApp(), 1), time.Now()
		isClosed := func() bool { return c.States()["Auction/a"].Of.Auction.Closed }
		c.Send(entity.Telling("a", moveEnd{began.Add(time.Hour)}), entity.Telling("a", finish{}))
		c.Send(entity.Telling("a", moveEnd{began.Add(9 * time.Hour)}))
		c.Skip(2 * time.Hour)
		equal(t, "after its first end", isClosed(), false)
		c.Send(entity.Telling("a", moveEnd{began.Add(3 * time.Hour)}))
		c.Skip(61 * time.Minute)
		equal(t, "after its last end", isClosed(), true)
	})
}

func TestTransferMakesAndLosesNoMoney(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newApp(), 1)
		c.Send(entity.Telling("ann", credit{500}), entity.Telling("cid", freeze{}))
		cents := func(id string) int { return c.States()["Account/"+id].Of.Account.Cents }
		c.States()
		for x, succeeds := range map[transfer]bool{{"bob", 200}: true, {"bob", 900}: false, {"cid", 100}: false} {
			equal(t, fmt.Sprint(x), entity.Tell(t.Context(), c.Member(0), "ann", x) == nil, succeeds)
		}
		equal(t, "the accounts", [3]int{cents("ann"), cents("bob"), cents("cid")}, [3]int{300, 200, 0})
	})
}

func TestOrderExpiresInAUnitTest(t *testing.T) {
	order := sheaftest.NewEntity[Order](t, newApp(), "17")
	_, paying, _ := sheaftest.Answer(order, pay{Cents: 900}.Answer) // paying.Next is settle{}
	_, waiting, _ := order.RunPart(paying.Next)                     // waiting.PostponedFor is 72 hours
	order.TimesOut = true
	_, _, err := order.RunPart(paying.Next) // err is entity.ErrTimeout, and the order has expired

	equal[any](t, "the next part", paying.Next, settle{})
	equal(t, "the wait", waiting.PostponedFor, 72*time.Hour)
	equal(t, "it has timed out", errors.Is(err, entity.ErrTimeout), true)
	equal(t, "the status", order.State.Status, "expired")

	order.State.Status = "paid"
	reply, _, _ := order.RunPart(paying.Next)
	equal(t, "the reply of a part", reply, "paid")
}
