package stores_test

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// TestPortedProgramRuns runs the code of docs/older/porting.md. It is in this package to share the compiled app type.
func TestPortedProgramRuns(t *testing.T) {
	ctx := t.Context()
	var total int64
	sink := sheaf.SinkFunc[int64](func(_ context.Context, m sheaf.Messages[int64]) error { total = m.All[0].Value; return nil })
	fold := func(sum *int64, _ string, a *account) { *sum += a.Cents }
	merge := func(sum *int64, part int64) { *sum += part }
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, payment, account]{
		Name:    "accounts",
		KeyOf:   func(p payment) string { return p.Account },
		Update:  func(_ *sheaf.Turn, a *account, p payment) error { a.Cents += p.Cents; return nil },
		Outputs: []sheaf.Outlet{sheaf.NewResult("total", fold, merge).To(sink)},
	})
	must(t, err)
	till, err := in.Producer(ctx, "till")
	must(t, err)
	_, err = till.SendBatch(ctx, round(0))
	must(t, err)
	must(t, in.Close(ctx))
	if want := modelAfter(0).totals[0]; total != want {
		t.Errorf("total: got %d, want %d", total, want)
	}
}

func TestPageShowsThePortedProgram(t *testing.T) {
	page, err := os.ReadFile("../../../docs/older/porting.md")
	must(t, err)
	source, err := os.ReadFile("ported_test.go")
	must(t, err)
	shown := regexp.MustCompile("(?s)```go\\s(.+?)```").FindSubmatch(page)
	words := func(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }
	if len(shown) < 2 || !strings.Contains(words(source), words(shown[1])) {
		t.Errorf("the page shows %q, want the code of TestPortedProgramRuns", shown)
	}
}
