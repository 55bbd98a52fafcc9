package pending_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/tracing"
)

func TestContextOfATraceIsStoredAfterTheWait(t *testing.T) {
	ids := tracing.Parent(strings.Repeat("i", 24))
	for _, c := range []struct{ whole, span tracing.Parent }{
		{ids + "\x00\x02\x03a=1b=2", ids + "\x00"},
		{ids + "\x02\x02\x03a=1b=2", ids},
		{ids.Linked(), ids},
	} {
		head := pending.Head{Trace: c.whole, Wait: "w"}
		data := head.Append(nil)
		if back, ok := pending.ParseHead(data); !ok || back != head {
			t.Errorf("%q is read back as %q, %v", c.whole, back.Trace, ok)
		}
		const bits = 4 // bytes before the fields
		bare := (&pending.Head{Trace: c.span, Wait: "w"}).Append(nil)
		if !bytes.HasPrefix(data[bits:], bare[bits:]) {
			t.Errorf("the fields of %q do not begin with those of %q", data, bare)
		}
	}
}
