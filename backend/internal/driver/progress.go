package driver

import (
	"context"
	"io"
	"net/http"
)

// progressBytes is how many bytes count as progress. A mere trickle is a stall.
const progressBytes = 64 << 10

type progressKey struct{}

// OnProgress returns a context whose requests call a function while their bytes go out or come in.
func OnProgress(ctx context.Context, moved func()) context.Context {
	return context.WithValue(ctx, progressKey{}, moved)
}

// WithProgress returns a transport that serves [OnProgress]. The libraries of the clouds first copy what
// they send, so only the transport sees how fast it leaves.
func WithProgress(next http.RoundTripper) http.RoundTripper { return progressWatch{next} }

type progressWatch struct{ next http.RoundTripper }

func (w progressWatch) RoundTrip(r *http.Request) (*http.Response, error) {
	moved, isWanted := r.Context().Value(progressKey{}).(func())
	if !isWanted {
		return w.next.RoundTrip(r)
	}
	if r.Body != nil && r.Body != http.NoBody {
		r = r.Clone(r.Context()) // a transport must not change its request
		r.Body = &watchedBody{ReadCloser: r.Body, moved: moved}
	}
	answer, err := w.next.RoundTrip(r)
	if err == nil {
		answer.Body = &watchedBody{ReadCloser: answer.Body, moved: moved}
	}
	return answer, err
}

type watchedBody struct {
	io.ReadCloser
	moved  func()
	untold int // bytes since the last call of moved
}

func (b *watchedBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	b.untold += n
	if b.untold >= progressBytes {
		b.untold = 0
		b.moved()
	}
	return n, err
}
