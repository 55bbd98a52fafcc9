package wire_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/remote"
)

// textPart is a frame that counts its ends.
type textPart struct {
	text string
	done *int
}

func (p textPart) Size() int                       { return len(p.text) }
func (p textPart) Append(b []byte) ([]byte, error) { return append(b, p.text...), nil }
func (p textPart) Done()                           { *p.done++ }

func TestBundleLeavesOutWhatDoesNotFit(t *testing.T) {
	done := 0
	parts := []remote.Tracked{textPart{"one", &done}, textPart{"much too long for it", &done}, textPart{"two", &done}}
	bundle := wire.Bundle{Parts: parts, Limit: 20}
	frame, _ := bundle.Append(nil)
	got, err := wire.Unbundle(frame)
	bundle.Done()
	if text := fmt.Sprintf("%s", got); !wire.IsBundle(frame) || text != "[one two]" || err != nil || done != 3 {
		t.Errorf("got %s, %v, and %d parts are done", text, err, done)
	}

	nested, _ := wire.Bundle{Parts: []remote.Tracked{bundle}, Limit: 100}.Append(nil)
	for _, bad := range [][]byte{frame[:3], frame[:len(frame)-1], nested} {
		if _, err := wire.Unbundle(bad); !errors.Is(err, wire.ErrMalformed) {
			t.Errorf("%q: got %v", bad, err)
		}
	}
}
