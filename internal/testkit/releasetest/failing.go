package releasetest

import (
	"context"
	"errors"
	"sync"

	"github.com/sheaf-go/sheaf"
)

var errCrashed = errors.New("the process is about to crash")

// failAfter returns a sink that passes on a count of messages. The call with the last message fails after it has written
// that message, so the store does not learn of it. All later calls fail too, and failed is closed.
func failAfter(count int, to sheaf.Sink[int]) (_ sheaf.Sink[int], failed <-chan struct{}) {
	f := &failing{to: to, failed: make(chan struct{}), left: count}
	if resumer, ok := to.(sheaf.Resumer); ok {
		return failingResumer{f, resumer}, f.failed
	}
	return f, f.failed
}

type failing struct {
	to     sheaf.Sink[int]
	failed chan struct{}

	mu   sync.Mutex // guards left; held during a call
	left int
}

func (f *failing) Emit(ctx context.Context, m sheaf.Messages[int]) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.left == 0 {
		return errCrashed
	}
	m.All = m.All[:min(len(m.All), f.left)]
	if err := f.to.Emit(ctx, m); err != nil {
		return err
	}
	if f.left -= len(m.All); f.left == 0 {
		close(f.failed)
		return errCrashed
	}
	return nil
}

type failingResumer struct {
	*failing
	resumer sheaf.Resumer
}

func (f failingResumer) Resume(ctx context.Context, output string) (sheaf.MessagePosition, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.left == 0 {
		return sheaf.MessagePosition{}, errCrashed
	}
	return f.resumer.Resume(ctx, output)
}
