package live

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

func TestShapeHasFieldsAndKindsButNoValues(t *testing.T) {
	const lines = `{"a": [{"n": -1}, {"n": null, "s": "text"}], "b": {"t": true}}` + "\n" + `{"c": null}`
	for _, c := range []struct {
		within []string
		want   string
	}{
		{nil, "x .\nx .a\nx .a[]\nx .a[].n: number\nx .a[].s: string\nx .b\nx .b.t: boolean\nx .c\n"},
		{[]string{"b"}, "x .\nx .a\nx .b\nx .b.t: boolean\nx .c\n"},
	} {
		facts := surface.Facts{}
		if err := (shape{facts, "x", c.within}).addAll([]byte(lines)); err != nil || facts.String() != c.want {
			t.Errorf("within %q: got\n%s(error %v), want\n%s", c.within, facts, err, c.want)
		}
	}
	for _, text := range []string{"", "done", "{} done"} {
		if err := (shape{facts: surface.Facts{}}).addAll([]byte(text)); err == nil {
			t.Errorf("%q: got no error, want one for output that is not JSON", text)
		}
	}
}
