//go:build slow

package main_test

import (
	"context"
	"errors"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	Tour struct {
		Saga  saga.State
		Guest string
	}
	Stay struct{ Saga saga.State }
)

// openTours runs tours whose stay is refused, and then cannot be undone.
func openTours(t *testing.T) *httptest.Server {
	t.Helper()
	type kinds struct {
		Tour *Tour
		Stay *Stay
	}
	book := func(context.Context, string, *Stay) error { return entity.Final(errors.New("full")) }
	undo := func(context.Context, string, string, Stay) error {
		return entity.RetryAfter(errors.New("503\x1b[2J"), 2*time.Hour)
	}
	stay := func(x Tour) (string, Stay) { return x.Saga.ID, Stay{} }
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, entity.NewApp[kinds]("tours",
		saga.New(time.Hour, saga.Child("stay", stay, func(*Tour, Stay) {})),
		saga.New(time.Hour, saga.Call("hotel", book, undo, entity.CallLimits{})),
		entity.History(10, time.Hour),
	))
	must(t, err)
	page := httptest.NewServer(monitor.Handler(in, monitor.Options{States: true}))
	t.Cleanup(func() {
		page.Close()
		must(t, in.Close(context.WithoutCancel(t.Context())))
	})
	must(t, entity.Tell(t.Context(), in, "17", saga.Start[Tour]{Input: Tour{Guest: "ann\u202e"}}))
	return page
}

func TestWhySaysWhatAnEntityWaitsFor(t *testing.T) {
	t.Parallel()
	at := openTours(t).URL
	for end := time.Now().Add(time.Minute); !strings.Contains(call(t, "why", at).out, "503") && time.Now().Before(end); {
		<-time.After(50 * time.Millisecond)
	}
	const cause = `Attempt 1 failed: 503\\x1b\[2J. The next attempt is in 2 h.\n`
	for args, want := range map[string]string{
		"":               `^call Stay.undo_hotel: 1 stuck\n  Stay/17, for \d+ \w+: ` + cause + `$`,
		"--kind Stay":    `^Stay/17 is stuck. Undoing hotel for \d+ \w+. ` + cause + `$`,
		"Stay/17":        `being undone: .*full.*child of Tour/17\n  undoing +hotel, from .*pending.*history.*state`,
		"17":             `^Tour/17 is running.* waits for the saga Stay/17.*"ann\\u202e".*\nStay/17 is stuck`,
		"Stay/17 --json": `"Status": ?"stuck"`,
	} {
		got := call(t, strings.Fields("why "+at+" "+args)...).want(t, 0).out
		if !regexp.MustCompile("(?s)"+want).MatchString(got) || strings.ContainsAny(got, "\x1b\u202e") {
			t.Errorf("why %s: got\n%s\nwant %s", args, got, want)
		}
	}
	call(t, "why", at, "18").want(t, 1, `no entity has the key or id "18"`)
	call(t, "why", at, "--kind", "Trip").want(t, 1, `the kinds are ["Tour" "Stay"]`)
	call(t, "why").want(t, 2, "want the URL")
}
