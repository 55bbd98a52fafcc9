package connecttest

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// Sale is an event whose field Cents the record [Misnamed] lacks.
type Sale struct {
	Shop  string
	Cents int
}

// Misnamed is a record of JSON that fits a [Sale], unless it is the header.
const Misnamed = `{"shop":"Oslo","amount":500}`

// record is an event, or the reason why there is none.
type record[E any] struct {
	event    E
	position uint64
	bad      error
}

// readRecords opens a source after a position, and reads some records, one in each call.
func readRecords[E any](t *testing.T, s sheaf.Source[E], after uint64, count int) (all []record[E]) {
	t.Helper()
	r, err := s.Open(t.Context(), after)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	for len(all) < count {
		events, positions := make([]E, 1), make([]uint64, 1)
		n, err := r.Read(t.Context(), events, positions)
		bad, isBad := errors.AsType[*sheaf.UndecodableError](err)
		_, isProgress := errors.AsType[*sheaf.Progress](err)
		switch {
		case n > 0:
			all = append(all, record[E]{event: events[0], position: positions[0]})
		case isBad:
			all = append(all, record[E]{position: bad.Position, bad: bad})
		case err != nil && !isProgress:
			t.Fatal(err)
		}
	}
	return all
}

// WantHeader checks a source with two records [Misnamed]. Each reader refuses the first, and none the second.
func WantHeader(t *testing.T, s sheaf.Source[Sale]) {
	t.Helper()
	for range 2 {
		got := readRecords(t, s, 0, 2)
		if !strings.Contains(fmt.Sprint(got[0].bad), `"amount" fills no field`) {
			t.Fatalf("the header is not judged: got %v", got[0])
		}
		resumed := readRecords(t, s, got[0].position, 1)
		if err := errors.Join(got[1].bad, resumed[0].bad); err != nil {
			t.Fatalf("a later record is judged: %v", err)
		}
	}
}

// LongRecords returns texts that fill the buffers of a reader several times.
func LongRecords() (all []string) {
	for i := range 40 {
		all = append(all, strings.Repeat(fmt.Sprintf("%04d", i), 1000))
	}
	return all
}

// WantFresh checks a source of [LongRecords] whose decoder returns the bytes that it gets. The engine does not
// copy the events of a connector, so later reads must leave them alone.
func WantFresh(t *testing.T, s sheaf.Source[[]byte]) {
	t.Helper()
	want := LongRecords()
	for i, got := range readRecords(t, s, 0, len(want)) {
		if string(got.event) != want[i] {
			t.Fatalf("event %d has changed: got %.20q, want %.20q", i, got.event, want[i])
		}
	}
}
