package codec_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/codec"
)

func TestLongShapeMayGainFieldsInItsShortForm(t *testing.T) {
	t.Parallel()
	const most = 4 << 10
	short := func(fields int) string {
		var lines []string
		for i := range fields {
			lines = append(lines, fmt.Sprintf(".Order%d.Field%d\tint64", i/8, i%8))
		}
		s := codec.ShortShape(strings.Join(lines, "\n"), fmt.Sprint("digest ", fields), most)
		if len(s) > most {
			t.Errorf("the shape of %d fields has %d bytes", fields, len(s))
		}
		return s
	}
	for name, c := range map[string]struct{ older, newer, want string }{
		"it becomes long":       {short(10), short(800), ""},
		"it is long":            {short(800), short(801), ""},
		"a field is lost":       {short(801), short(800), "field .Order100.Field0 int64 is gone"},
		"it is too long":        {short(4000), short(4001), "was digest 4000 and is digest 4001"},
		"one has only a digest": {".\tdigest 800", short(800), ""},
		"a note is damaged":     {short(800), short(801)[:500], "is gone"},
	} {
		got := strings.Join(codec.ShortShapeChanges(c.older, c.newer), "; ")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got the changes %.200q, want %q", name, got, c.want)
		}
	}
}
