package sheaf_test

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
)

func TestSlogKeepsLevelsAndFields(t *testing.T) {
	var out strings.Builder
	log := sheaf.Slog(slog.New(slog.NewTextHandler(&out, nil))).With(zap.String("instance", "n0"))
	log.Debug("unseen")
	log.Warn("failed", zap.Error(io.EOF), zap.Int("times", 2))
	if _, got, _ := strings.Cut(out.String(), " "); got != "level=WARN msg=failed instance=n0 error=EOF times=2\n" {
		t.Errorf("got %q", out.String())
	}
}
