//go:build slow

package collections_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	theatre struct{ Show *Show }
	Show    struct{}
	Seat    struct{ Holder string }

	// reseat gives a guest a seat, and frees the one that they had.
	reseat struct{ Guest, From, To string }
)

var seats = entity.NewCollection[Show, string, Seat]("seats")

func (c reseat) Apply(t *entity.Turn, _ *Show) error {
	seats.Delete(t, c.From)
	seats.Put(t, c.To, Seat{c.Guest})
	return nil
}

func drawSeats(ctx context.Context, in *entity.Instance[theatre], id string, draw func(map[string]Seat)) error {
	taken := map[string]Seat{}
	for change, err := range entity.FollowMap(ctx, in, seats, id) {
		if errors.Is(err, entity.ErrStale) {
			continue // the next change makes the copy current again
		} else if err != nil {
			return err
		}
		for _, row := range change.Set {
			taken[row.Key] = row.Value
		}
		for _, key := range change.Removed {
			delete(taken, key)
		}
		draw(taken)
	}
	return nil
}

func seatRoutes(in *entity.Instance[theatre]) *http.ServeMux {
	mux := http.NewServeMux()
	isTaken := func(entity.Item[string, Seat]) bool { return true } // and not by whom
	mux.Handle("GET /shows/{id}/seats", web.FollowMap(in, seats, isTaken))
	return mux
}

func TestSeatMapIsLive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Second) }) // the actor system ends a moment after Close
		app := entity.NewApp[theatre]("theatre", seats.Part(), entity.Applies[reseat]())
		in, err := sheaf.Open(t.Context(), sheaf.Config{}, app)
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(t.Context())
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()

		page, served := httptest.NewRecorder(), make(chan struct{})
		go func() {
			defer close(served)
			seatRoutes(in).ServeHTTP(page, httptest.NewRequestWithContext(ctx, http.MethodGet, "/shows/1/seats", nil))
		}()
		go func() {
			for _, c := range []reseat{{"ann", "", "A1"}, {"ann", "A1", "B2"}} {
				<-time.After(time.Second)
				if err := entity.Tell(ctx, in, "1", c); err != nil {
					t.Error(err)
				}
			}
		}()

		var drawn []string
		err = drawSeats(ctx, in, "1", func(taken map[string]Seat) { drawn = append(drawn, fmt.Sprint(taken)) })
		const want = "map[] map[A1:{ann}] map[B2:{ann}]"
		if got := strings.Join(drawn, " "); got != want || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %s and %v, want %s and the deadline", got, err, want)
		}
		<-served
		if last := `data: {"all":false,"set":{"B2":true},"removed":["A1"]}`; !strings.Contains(page.Body.String(), last) {
			t.Errorf("the page got %q, want %s", page.Body, last)
		}
	})
}
