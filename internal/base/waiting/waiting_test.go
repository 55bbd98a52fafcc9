package waiting_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/waiting"
)

func TestInnermostOfALongWaitIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex // guards got
		var got []string
		began := time.Now()
		ctx := waiting.Watch(t.Context(), 2*time.Second, func(why error) {
			mu.Lock()
			defer mu.Unlock()
			got = append(got, fmt.Sprint(time.Since(began), " ", why))
		})
		wait := func(why string, d time.Duration) {
			defer waiting.For(ctx, errors.New(why))()
			<-time.After(d)
		}
		wait("short", 1500*time.Millisecond)
		wait("short again", 1500*time.Millisecond)
		end := waiting.For(ctx, errors.New("outer"))
		<-time.After(1500 * time.Millisecond)
		wait("inner", time.Second)
		<-time.After(time.Second)
		end()
		<-time.After(time.Minute)
		if want := []string{"5s inner", "6s outer", "6.5s <nil>"}; !slices.Equal(got, want) {
			t.Errorf("got the reports %q, want %q", got, want)
		}
	})
}
