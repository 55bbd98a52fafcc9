package level_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/findings"
	"github.com/sheaf-go/sheaf/internal/level"
)

func TestFeatureThatWaitsIsNamedUntilTheLevelRises(t *testing.T) {
	var gate level.Gate
	rec := &backend.Record{Identity: backend.Identity{Format: 6}}
	shown := func() []findings.Finding {
		var st api.Status
		gate.Describe(rec, &st)
		return findings.In(api.Overview{Members: []api.MemberOverview{{Status: st}}})
	}

	err := gate.Require(rec, "teleports")
	if !errors.Is(err, api.ErrLevel) || !strings.Contains(err.Error(), "teleports") {
		t.Errorf("at level 6: got %v, want ErrLevel with the feature", err)
	}
	if got := shown(); len(got) != 1 || !strings.Contains(got[0].Detail, "off until level 7: teleports") {
		t.Errorf("at level 6: got the findings %+v, want one that names the feature", got)
	}

	rec.Identity.Format = 7
	if err := gate.Require(rec, "teleports"); err != nil || len(shown()) > 0 {
		t.Errorf("at level 7: got %v and the findings %+v, want neither", err, shown())
	}
}
