package backend

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend/internal/driver"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// slowLine takes so many bytes of a request in each second.
type slowLine int64

func (l slowLine) RoundTrip(r *http.Request) (*http.Response, error) {
	for {
		if _, err := io.CopyN(io.Discard, r.Body, int64(l)); err != nil {
			return &http.Response{Body: http.NoBody}, nil //nolint:nilerr // the body has ended
		}
		select {
		case <-time.After(time.Second):
		case <-r.Context().Done():
			return nil, context.Cause(r.Context())
		}
	}
}

func TestCopyOnASlowLineIsGivenUpOnlyIfItStalls(t *testing.T) {
	const size = 16 << 20
	for name, c := range map[string]struct {
		line   slowLine
		isCopy bool
		want   error
	}{
		"a copy":          {128 << 10, true, nil},
		"a trickle":       {100, true, context.DeadlineExceeded},
		"another request": {128 << 10, false, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			if c.isCopy {
				ctx = layout.Bulk(ctx)
			}
			admitted, err := newGate().enter(ctx, firstTime, size)
			if err != nil {
				t.Fatal(err)
			}
			defer admitted.leave()
			r, _ := http.NewRequestWithContext(admitted.ctx, http.MethodPut, "/piece", bytes.NewReader(make([]byte, size)))
			answer, err := driver.WithProgress(c.line).RoundTrip(r)
			if err == nil {
				err = answer.Body.Close()
			}
			if !errors.Is(err, c.want) {
				t.Errorf("%s: got %v, want %v", name, err, c.want)
			}
		})
	}
}
