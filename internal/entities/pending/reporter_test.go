package pending_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestDraftAdmitsOnlyItsOwnAttemptAndLaterOnes(t *testing.T) {
	stored := pending.Reporter{Draft: 2, Token: 7, Reports: 5}
	for name, c := range map[string]struct {
		draft, token, reports uint64
		report, outcome       bool
	}{
		"the next":                {2, 7, 6, true, true},
		"a repeat":                {2, 7, 5, false, true},
		"a gap":                   {2, 7, 7, false, true},
		"a rival":                 {2, 9, 1, false, false},
		"an earlier one":          {1, 9, 1, false, false},
		"an earlier, silent one":  {0, 0, 0, false, false},
		"a later one":             {3, 9, 1, true, true},
		"a later one, with a gap": {3, 9, 2, false, true},
		"a later, silent one":     {3, 0, 0, false, true},
	} {
		h := pending.Head{Progress: pending.Reporter{Draft: c.draft, Token: c.token, Reports: c.reports}.Encode()}
		report, outcome := stored.AdmitsReport(h.Reporter()), stored.AdmitsOutcome(h.Reporter())
		if report != c.report || outcome != c.outcome {
			t.Errorf("%s: got report %t and outcome %t, want %t and %t", name, report, outcome, c.report, c.outcome)
		}
	}
}

func TestCallWithoutReportsKeepsItsBytes(t *testing.T) {
	got := pending.Progress{Tries: 1}.Encode() + pending.Reporter{}.Encode()
	if want := "\xa1\x04\x01"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
