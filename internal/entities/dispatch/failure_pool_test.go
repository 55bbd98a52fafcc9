package dispatch

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestCallNeverKeepsTheErrorOfAnother(t *testing.T) {
	var pool failurePool
	for i := range maxFailing + 2*mostPooledTexts {
		own := fmt.Sprintf("deferred for <%d>", i)
		text := own
		if i >= maxFailing+mostPooledTexts {
			text = textNotKept
		}
		for kind := range uint64(2) {
			got := pool.keep(&errkind.Error{Text: own, Kinds: []uint64{kind}}, nil, i)
			if got.Text != text || got.Kinds[0] != kind {
				t.Fatalf("call %d: got %q of the kinds %v, want %q of kind %d", i, got, got.Kinds, text, kind)
			}
			if shown := pool.explain(got).Error(); !strings.Contains(shown, own) {
				t.Fatalf("call %d: the status has %q, want %q in it", i, shown, own)
			}
		}
	}
	earlier := &errkind.Error{Text: "its first error"}
	if got := pool.keep(&errkind.Error{Text: "its second error"}, earlier, maxFailing); got != earlier {
		t.Errorf("got %q from a full pool, want %q", got, earlier)
	}
}

func TestPoolStaysBoundedThoughEachErrorHasKindsOfItsOwn(t *testing.T) {
	var pool failurePool
	errDeferred := errors.New("deferred")
	for i := range 3 * mostPooledTexts {
		got := pool.keep(pending.Portable(fmt.Errorf("for <%d>: %w", i, errDeferred), nil), nil, maxFailing)
		if !errors.Is(got, errDeferred) {
			t.Fatalf("call %d has lost the error that all wrap", i)
		}
	}
	if got := len(pool.byText[textNotKept]); got != 1 {
		t.Errorf("the pool has %d errors without a text, want 1", got)
	}
}
