package continuous

import (
	"context"
	"encoding/json"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

// This file lets a newcomer ask the writer to close: the setting state.hand_over.
//
// The newcomer rewrites its request for as long as it listens. The writer looks for one after each call
// that it has answered, and obeys only one that it sees change. So a start that has given up closes
// nobody. The writer's last roll names the request, and other newcomers let that one go first.

// requestKey is not rollKey, or the calls of other newcomers would hide the request.
const requestKey = "request"

const (
	// requestTime is how long the writer watches a request. It is below lookEvery.
	requestTime = 5 * listenEvery
	// leastTimeLeft is what a newcomer's context must have left. With less, it could not succeed the writer.
	leastTimeLeft = 5 * time.Second
)

// request is the object under requestKey, in JSON.
type request struct {
	ID   string `json:"id"`   // of one start
	Host string `json:"host"` // says to a person where that runs
	Beat string `json:"beat"` // new with each write
}

// renewRequest shows that a newcomer still wants the store. If that fails, the writer only goes on.
func renewRequest(ctx context.Context, archive backend.Objects, id string) {
	if deadline, has := ctx.Deadline(); has && time.Until(deadline) < leastTimeLeft {
		return
	}
	if text, err := json.Marshal(request{ID: id, Host: thisHost(), Beat: uuid.NewString()}); err == nil {
		_ = archive.Put(ctx, requestKey, text)
	}
}

// liveRequest returns the request of a newcomer that lives, if there is one.
func liveRequest(ctx context.Context, archive backend.Objects) (_ request, lives bool) {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	first, ok := readRequest(ctx, archive)
	for ok && backoff.Pause(ctx, listenEvery/2) == nil {
		if now, ok := readRequest(ctx, archive); ok && now.Beat != first.Beat {
			return now, true
		}
	}
	return request{}, false
}

func readRequest(ctx context.Context, archive backend.Objects) (r request, ok bool) {
	text, err := archive.Get(ctx, requestKey, backend.Range{})
	ok = err == nil && json.Unmarshal(text, &r) == nil && r.ID != ""
	return r, ok
}

// called follows each call that the writer has answered, and reports whether the instance hands over.
// The writer goes on answering until its last commit is copied, so the newcomer waits for that.
func (b *Backup) called(ctx context.Context, archive backend.Objects) bool {
	if b.writer.shared.get().heir != "" {
		return true
	}
	// A backup that is behind may not take the last commits either.
	if b.home.HandOver == nil || b.isBehind() {
		return false
	}
	r, lives := liveRequest(ctx, archive)
	if lives {
		b.writer.shared.change(func(f *sharedFacts) { f.heir = r.ID })
		b.home.HandOver(describeHost(r.Host))
	}
	return lives
}
