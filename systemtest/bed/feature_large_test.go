//go:build slow

package bed_test

import (
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/journal/notes"
)

// largeStates gives each tally beside a journal a long text, of which a fact changes little. So its
// notes are patches when the power fails.
var largeStates = feature{"large", func(r *pipeline) { r.large = r.journals }}

// scrollOf returns the text that belongs to a state. At times it is too short for a patch.
func (r *pipeline) scrollOf(s *holding) string {
	if !r.large || s.Tally.Count%16 == 0 {
		return ""
	}
	text := strings.Repeat("scroll ", notes.LeastPatched/6)
	at := s.Tally.Count * 97 % uint64(len(text))
	return fmt.Sprint(text[:at], s.Tally, s.Drawn, text[at:])
}

func (j *job) checkScroll(t *sheaf.Turn, s *holding) {
	if s.Scroll != j.r.scrollOf(s) {
		j.trace.failf("%s: key %s has the text of another tally than %+v", j.p.name, sheaf.KeyOf[string](t), s.Tally)
	}
}

// terms make a busy [Account] large in every schedule, so its turns are undone from a copy.
type terms string

func termsAfter(turns int) terms {
	if turns%16 < 5 {
		return ""
	}
	return terms(fmt.Sprint(turns, strings.Repeat(" terms", notes.LeastPatched/6)))
}

func (x terms) String() string { return fmt.Sprintf("%.10q in %d bytes", string(x), len(x)) }
