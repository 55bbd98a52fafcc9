// Package upload cuts off the body of a request that has stalled, but not one that is slow.
package upload

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// Patience is the least time for which a client may send nothing. Mobile networks pause for seconds.
const Patience = 30 * time.Second

// Body fails a Read that has waited for too long.
//
// It sets no deadline beforehand, since that would replace the server's ReadTimeout, which may be earlier.
// If middleware hides the deadlines of the connection, it only passes the bytes on.
type Body struct {
	io.ReadCloser
	control  *http.ResponseController
	patience time.Duration

	mu        sync.Mutex // guards the fields below
	timer     *time.Timer
	isReading bool // so the handler has not returned, and its writer may be used
	hasEnded  bool
}

// Watch wraps the body of a request.
func Watch(w http.ResponseWriter, body io.ReadCloser, patience time.Duration) *Body {
	return &Body{ReadCloser: body, control: http.NewResponseController(w), patience: patience}
}

func (b *Body) Read(p []byte) (int, error) {
	b.mu.Lock()
	b.isReading = true
	if b.timer == nil {
		b.timer = time.AfterFunc(b.patience, b.cutOff)
	} else {
		b.timer.Reset(b.patience)
	}
	b.mu.Unlock()

	n, err := b.ReadCloser.Read(p)

	b.mu.Lock()
	defer b.mu.Unlock()
	b.isReading = false
	b.timer.Stop()
	b.hasEnded = err != nil
	return n, err
}

func (b *Body) cutOff() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isReading {
		_ = b.control.SetReadDeadline(time.Now().Add(-time.Second))
	}
}

// Leave must be called before the handler returns, if the body may be unread. The server then reads the
// rest itself, and Leave limits the time for that.
func (b *Body) Leave() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.isReading = false // a goroutine of the handler may still read
	if !b.hasEnded {
		_ = b.control.SetReadDeadline(time.Now().Add(b.patience))
	}
}
