package transport

import (
	"errors"
	"maps"
	"sync"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
)

// maxLogged bounds the warnings that are remembered as logged. Strangers can choose their names, so refusals beyond the
// bound are only counted.
const maxLogged = 1024

// refusals counts refusals, and logs each kind of refusal once for a peer until that peer is connected.
type refusals struct {
	log *zap.Logger

	mu     sync.Mutex // guards the fields below
	count  map[string]uint64
	logged map[string]map[string]bool // logged warnings, by peer and kind
	size   int
}

func newRefusals(log *zap.Logger) *refusals {
	return &refusals{log: log, count: map[string]uint64{}, logged: map[string]map[string]bool{}}
}

// counted counts an error if it is a refusal.
func (r *refusals) counted(err error) {
	var e *remote.RefusedError
	if !errors.As(err, &e) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count[e.Kind]++
}

// refused logs and counts a refusal.
func (r *refusals) refused(e *remote.RefusedError) {
	defer r.counted(e) // count last, so that the reason is in the log once the count is visible
	kind := e.Kind
	key := kind
	if kind == refusalkind.ByCheck {
		key = e.Reason // the handler has several reasons
	}
	if r.first(e.Peer, key) {
		r.log.Warn("connection refused", zap.String("peer", e.Peer), zap.String("kind", kind), zap.String("reason", e.Reason))
	}
}

// failed logs the reason why a peer is not reached, and counts it if it is a refusal.
func (r *refusals) failed(peer string, err error) {
	var e *remote.RefusedError
	switch {
	case errors.As(err, &e):
		r.refused(e)
	case r.first(peer, "down"):
		r.log.Warn("peer is not reached", zap.String("peer", peer), zap.Error(err))
	}
}

// warn logs another problem of a peer, once.
func (r *refusals) warn(peer, what string, err error) {
	if r.first(peer, what) {
		r.log.Warn(what, zap.String("peer", peer), zap.Error(err))
	}
}

// first reports whether a warning was not logged before.
func (r *refusals) first(peer, kind string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.logged[peer][kind] || r.size >= maxLogged {
		return false
	}
	if r.logged[peer] == nil {
		r.logged[peer] = map[string]bool{}
	}
	r.logged[peer][kind] = true
	r.size++
	return true
}

// connected forgets the warnings about a peer, except those that occur on an open connection and would repeat on each
// one.
func (r *refusals) connected(peer string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for kind := range r.logged[peer] {
		switch kind {
		case refusalkind.Frame, refusalkind.Size, refusalkind.ByHandler, refusalkind.Panic, unencodable:
		default:
			delete(r.logged[peer], kind)
			r.size--
		}
	}
	if len(r.logged[peer]) == 0 {
		delete(r.logged, peer)
	}
}

func (r *refusals) counts() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.count)
}
