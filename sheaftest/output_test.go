//go:build slow

package sheaftest_test

import (
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestAppWithAnOutputKeepsTheLaws(t *testing.T) {
	out := sheaf.NewOutput[string]("pages")
	app := visits(nil)
	app.Update = func(t *sheaf.Turn, n *int, v visit) error { *n++; out.Emit(t, v.Page); return nil }
	app.Outputs = append(app.Outputs, out.To(nil))
	sheaftest.Laws(t, app, drawVisit)
	sheaftest.Simulate(t, app, []visit{{"home", "ann"}, {"home", "bob"}, {"news", "ann"}, {"home", "ann"}})
}
