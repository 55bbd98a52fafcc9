//go:build slow

package main_test

import (
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
)

type (
	preorder   struct{}
	awaitNotes struct{ N int }
)

func (preorder) Apply(t *entity.Turn, _ *Stock) error {
	entity.SendAfter(t, 100*time.Hour, t.ID(), reserve{1})
	return entity.ContinueApply(t, awaitNotes{3})
}

func (c awaitNotes) Apply(t *entity.Turn, s *Stock) error {
	return t.Until(len(s.Notes) >= c.N, 72*time.Hour)
}

func (awaitNotes) Failed(_ *entity.Turn, s *Stock, err error) { _ = noted(&s.Notes, "failed", err) }

func TestCommandsShowAndFailAPostponedPart(t *testing.T) {
	t.Parallel()
	app := entity.NewApp[grocers]("grocery",
		entity.Applies[preorder](), entity.Applies[awaitNotes](), entity.Applies[reserve]())
	state := filepath.Join(t.TempDir(), "state")
	config := sheaf.Config{State: backend.Local(state), Epoch: 20 * time.Millisecond}
	config.State.VnodeCapacity = 4
	in, err := sheaf.Open(t.Context(), config, app)
	must(t, err)
	defer in.Close(t.Context())
	page := httptest.NewServer(monitor.Handler(in, monitor.Options{States: true}))
	defer page.Close()
	go func() { _ = entity.Tell(t.Context(), in, "tea", preorder{}) }()

	const line, nothingInternal = `waiters_test.go:\d+`, `not review|\bwaiter\b`
	g := &grocery{t: t, page: page.URL, run: on(t, state)}
	g.await("pending", `postponed +Stock.awaitNotes +1 `)
	g.run("pending --only postponed --list").matches(t, nothingInternal,
		`^postponed Stock.awaitNotes in Stock/tea, .*, part 2, waits at `+line+`, until \S+: \{"N":3\}\n$`)
	g.run("pending --list --json").matches(t, nothingInternal, `"until":"\S+","part":2,"line":"`+line)
	g.run("get --readable Stock/tea").matches(t, nothingInternal,
		`\{"Body":\{"N":3\},[^{]*"Line":"`+line+`","Name":"awaitNotes","Part":2,`, `"Body":\{"N":1\},"Name":"reserve"`)
	why := g.await("why Stock/tea")
	t.Log(why.out)
	why.matches(t, nothingInternal, `postponed Stock.awaitNotes, .*, until `,
		`^Stock/tea is waiting. Stock.awaitNotes has waited .* Its Until at `+line+` times out in 3 days.\n`)

	g.run("fail-pending"+g.item("Stock/tea", `"postponed"`)).matches(t, "its Until returns the error")
	g.await("get Stock/tea", `"failed: .*operator`)
}
