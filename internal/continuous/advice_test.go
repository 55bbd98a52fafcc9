//go:build slow

package continuous_test

import (
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
)

func TestSettingThatBecomesAFolderByAccidentIsAWarning(t *testing.T) {
	for value, isMistake := range map[string]bool{
		"${BACKUP_URL}": true, "backups.s3.example.com/votes": true, "me@nas:/srv/votes": true, "%BACKUP%": true,
		"false": true, "./backups": false, "../backups": false, "/mnt/votes": false, "s3://bucket/votes": false,
	} {
		onSite(t, func(t *testing.T, s *site) {
			p := s.start(s.newDisk(), func(p *program) { p.cfg.State.Backup = value })
			p.vote("ann", 1, time.Hour)
			got := p.warnings(api.ProblemAdvice)
			if strings.Contains(got, "begin with ./") != isMistake || strings.Contains(got, value) {
				t.Errorf("%q: got the advice %q, want one without the value: %v", value, got, isMistake)
			}
			s.wantBackedUp(newest(), "ann", 1)
		})
	}
}

// ruledBucket is one whose answers have shown its rules.
type ruledBucket struct {
	backend.Objects
	keeps, expires, archives bool
}

func (b ruledBucket) KeepsDeleted() bool { return b.keeps }
func (b ruledBucket) Expires() bool      { return b.expires }
func (b ruledBucket) Archives() bool     { return b.archives }

func TestRuleOfTheBucketIsAWarningThatLasts(t *testing.T) {
	for want, bucket := range map[string]ruledBucket{
		"keeps old versions": {keeps: true}, "will expire objects": {expires: true}, "archive class": {archives: true},
	} {
		onSite(t, func(t *testing.T, s *site) {
			bucket.Objects = s.bucket
			ctx, cfg := s.hooked(s.newDisk(), bucket)
			in, err := sheaf.Open(ctx, cfg, votes())
			must(t, err)
			p := &program{site: s, in: in}
			defer p.close()
			p.vote("ann", 1, time.Hour)
			if got := p.warnings(api.ProblemAdvice); !strings.Contains(got, want) || strings.Count(got, "\n") != 1 {
				t.Errorf("got the advice %q, want only %q", got, want)
			}
		})
	}
}
