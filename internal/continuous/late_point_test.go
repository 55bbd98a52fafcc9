//go:build slow

package continuous_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// The disk of a first host takes the place of a second one, whose last point is still on its way.
func TestLatePointDoesNotEndTheHostThatHasTheLease(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		first := s.start(disk, restoring)
		first.vote("ann", 2, time.Second)
		first.close()
		late := func(p *program) {
			const delay = 12 * time.Second
			p.link.Add(backendtest.Rule{Op: backendtest.Create, Key: "point/*", Skip: 1, Times: 1, Delay: delay})
		}
		second := s.start(s.newDisk(), restoring, late)
		second.vote("bob", 1, time.Second)
		second.link.Add(backendtest.Rule{Key: "lease/*"})

		first = s.start(disk, restoring, func(p *program) {
			p.link.Add(backendtest.Rule{Op: backendtest.Create, Key: "data/*", Times: 1, Delay: 3 * time.Second})
		})
		first.vote("ann", 10, time.Second)
		first.close()
		s.wantBackedUp(newest(), "ann", 12)
	})
}
