//go:build cloud && slow

package erasing_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

func TestClusterErasesOnABucketServer(t *testing.T) {
	s := newShop(t, t.TempDir())
	s.cfg.State = servertest.Servers()[0].Config(t)
	s.cfg.State.VnodeCapacity = 6
	place := s.cfg.State
	s.withTables()
	coordinator := s.openCluster()
	must(t, lifecycle.InPlace(s.ctx, place, lifecycle.Reading, func(bucket backend.Objects) error {
		s.bucket = bucket
		s.fill()
		s.forget()
		s.erase()
		s.wantGone(places()...)

		s.fill()
		s.forget()
		crash(coordinator)
		s.erase()
		s.wantGone(places()...)
		s.wantOthers()
		return nil
	}))
}
