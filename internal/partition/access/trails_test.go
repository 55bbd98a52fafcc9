package access_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/internal/rows"
)

func TestTrailLastsWhileItIsReadOrWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const owner = "Show/1"
		var (
			trails  access.Trails
			watched atomic.Bool
		)
		defer trails.EndAll()
		r := rows.Request{Collection: "Show.seats", Since: new(rows.Place)}
		wantAfresh := func(when string, want bool) {
			t.Helper()
			b, _, err := r.AnswerSince(owner, nil, trails.Since(owner, *r.Since, watched.Load), nil)
			if err != nil || b.Patch.Afresh != want {
				t.Fatalf("%s: got %+v and %v, want afresh: %v", when, b.Patch, err, want)
			}
			r.Continue(&b)
		}

		wantAfresh("at first", true)
		for range 10 {
			<-time.After(50 * time.Second)
			wantAfresh("while it is read", false)
		}
		watched.Store(true)
		<-time.After(time.Hour)
		wantAfresh("while it is watched", false)
		watched.Store(false)
		<-time.After(3 * time.Minute)
		wantAfresh("after its followers have gone", true)
		trails.EndAll()
		wantAfresh("in another activation", true)
	})
}
