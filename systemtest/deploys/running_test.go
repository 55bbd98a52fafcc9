//go:build slow

package deploys_test

import (
	"testing"

	"github.com/sheaf-go/sheaf"
)

// The release that runs need not be the one that has written the states.
func TestVerdictIsAboutTheReleaseThatRuns(t *testing.T) {
	for says, running := range map[string]int{"only the last 8": 0, "has stored no change": 9} {
		t.Run(says, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				for version := range 9 {
					s.run(reversible(shop(version)), pay())
				}
				s.run(reversible(shop(running)))
				next := reversible(shop(10))
				v, err := sheaf.Check(s.context(), s.alone(), next)
				must(t, err)
				s.run(next, pay())
				s.refuses(s.alone(), shop(running), "cannot continue from there")
				wantText(t, v.Irreversible, says)
			})
		})
	}
}
