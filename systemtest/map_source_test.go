//go:build slow

package systemtest_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// endingScript knows the end of its log, and learns what the store knows, as the source of a connector does.
type endingScript struct {
	*script
	log string
}

func (s endingScript) Log() string { return s.log }
func (s endingScript) End() uint64 { return 500 }

func (s endingScript) Bind(_ context.Context, name string, _ map[string]string) (sheaf.Source[event], bool, error) {
	return endingScript{s.script, "bound " + name}, false, nil
}

func TestMappedSourceKeepsItsLogItsPositionsAndItsEnd(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		var in *tallyInstance
		for _, n := range []int{120, 300} {
			if in != nil {
				s.crash(in)
			}
			in = s.open(small(), tallies())
			from := endingScript{script: &script{events: serials(0, n), chunk: 7, live: true}}
			attach(t, in, "log", sheaf.MapSource(from, func(e event) event { e.Add = -e.Add; return e }))
			quiet(3 * time.Second)
		}
		want := talliesUpTo(300)
		for k := range want {
			want[k] = -want[k]
		}
		wantTallies(t, "after the crash", live(t, in), want)
		if cut, source := in.Cuts()[0], in.Status().Sources[0]; cut.Log != "bound log" || cut.At != 300 || source.End != 500 {
			t.Errorf("got the cut %+v, and the source %+v", cut, source)
		}
	})
}

func TestAnswerWithoutAFieldInCommonHasAnotherType(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := tallies()
		app.Update = func(turn *sheaf.Turn, _ *int64, _ event) error { sheaf.Answer(turn, total{Keys: 1}); return nil }
		p := producer(t, s.open(small(), app), "p")
		wantError(t, "another struct", errorOf(sheaf.Ask[struct{ Left int }](t.Context(), p, event{})), sheaf.ErrAnswerType)
		wantError(t, "a pointer to one", errorOf(sheaf.Ask[*struct{ Left int }](t.Context(), p, event{})), sheaf.ErrAnswerType)
		valueOf(sheaf.Ask[struct{ SUM, Left int }](t.Context(), p, event{}))(t) // a common field that is zero
		valueOf(sheaf.Ask[struct{}](t.Context(), p, event{}))(t)
	})
}
