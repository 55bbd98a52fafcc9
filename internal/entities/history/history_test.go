package history_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/entities/history"
)

const golden = "\x01\x00\x3c\x00\x00\x00\x17\xe8\x03\x00\x00\x00\x00\x00\x00\x02\x03pay\x00\x03pay\x00\x03503"

func TestLogHasItsStoredForm(t *testing.T) {
	want := history.Line{At: 1000, Kind: history.Call, Name: "pay", Step: "pay", Failure: "503"}
	var l history.Log
	l.Add(&want, history.Limits{Lines: 1, Keep: time.Minute})
	if string(l) != golden || !slices.Equal(l.Lines(), []history.Line{want}) {
		t.Errorf("got %q with %+v, want %q", l, l.Lines(), golden)
	}
}

func TestLinesAreBoundedInNumberAndSize(t *testing.T) {
	long := strings.Repeat("ü", 500)
	var l history.Log
	for at := range int64(100) {
		x := history.Line{At: at, Name: long, Sender: long, Step: long, Trace: long[:16], Failure: long[2*at:]}
		l.Add(&x, history.Limits{Lines: 50 - 45*int(at/99), Keep: time.Hour}) // a release lowers the limit
	}
	all := l.Lines()
	if len(all) != 5 || all[0].At != 95 || len(l) > 6+5*256 {
		t.Fatalf("got %d bytes with %+v, want the newest five lines", len(l), all)
	}
	if got := all[0].Failure; !utf8.ValidString(got) || !strings.HasSuffix(got, "ü…") {
		t.Errorf("got the failure %q, want whole letters and an ellipsis", got)
	}
}

// An import can bring any bytes.
func FuzzLog(f *testing.F) {
	for n := range len(golden) + 1 {
		f.Add([]byte(golden[:n]))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		l := history.Log(slices.Clone(data))
		l.Expire(2000)
		l.Add(&history.Line{At: 3000, Name: "new"}, history.Limits{Lines: 3, Keep: time.Minute})
		if n := len(l.Lines()); n > len(l)/11 {
			t.Errorf("got %d lines from %d bytes", n, len(l))
		}
	})
}

func TestTurnsAndStepsEachKeepTheirNewest(t *testing.T) {
	d := rand.New(rand.NewPCG(1, 0))
	var log history.Log
	var model []history.Line
	for at := range int64(2000) {
		x := history.Line{At: at, Kind: history.Command, User: strings.Repeat("u", d.IntN(3)), Took: d.Int64N(2) * at}
		if d.IntN(3) > 0 {
			x = history.Line{At: at, Kind: history.Step, To: "Till/1", Failure: strings.Repeat("f", d.IntN(50))}
		}
		limit := 1 + int(at/100%7) // a release may change it
		log.Add(&x, history.Limits{Lines: limit, Keep: time.Hour})

		model = append(model, x)
		newer := map[history.Kind]int{}
		for i, line := range slices.Backward(model) {
			if newer[line.Kind]++; newer[line.Kind] > limit {
				model = slices.Delete(model, i, i+1)
			}
		}
		if got := log.Lines(); !slices.Equal(got, model) {
			t.Fatalf("after line %d: got %v, want %v", at, got, model)
		}
	}
}
