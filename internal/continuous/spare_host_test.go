//go:build slow

package continuous_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// In v0.8.0, a point could name a record that it had begun to copy, and then had not needed.
func TestBackupThatLacksASpareHostIsRestored(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk(), restoring)
		p.vote("ann", 3, time.Second)
		p.close()

		points := s.points()
		flawed := points[len(points)-1]
		flawed.Objects[layout.Record(flawed.Last+100)] = 700
		_, err := lifecycle.Repeat(t.Context(), s.bucket, flawed, uuid.Nil)
		must(t, err)

		s.wantWhole()
		s.start(s.newDisk(), restoring).want("ann", 3)
	})
}
