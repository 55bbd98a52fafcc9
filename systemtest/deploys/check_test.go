//go:build slow

package deploys_test

import (
	"context"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// checkRelease is the example of the manual.
func checkRelease(ctx context.Context, cfg sheaf.Config, app app) error {
	verdict, err := sheaf.Check(ctx, cfg, app)
	if err != nil {
		return err
	}
	return verdict.Refusal // nil if the release may run
}

func TestCheckOfTheManualStopsARefusedRelease(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.run(shop(2), pay())
		must(t, checkRelease(s.context(), s.alone(), shop(3)))
		wantText(t, checkRelease(s.context(), s.alone(), shop(1)), "no way back")
	})
}
