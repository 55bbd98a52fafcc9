package dispatch

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/merger"
)

// A job must not end with success while a command waits for a fix, and one that has the fix must apply that command,
// however soon it closes. Both work by the notices of such commands:
//
//	the first notice ─▶ the store is marked ─▶ each later term finds the commands, and orders a try
//	that try's notice ─▶ brokenLines ─▶ the error of Close
//
// Stop waits for those orders, and the close of the instance seals their turns and brings their notices.

// brokenLines has the lines of commands that wait for a fix. It outlives the terms, since the last notices come after
// these have ended.
type brokenLines struct {
	marked atomic.Bool // this instance has marked the store

	mu    sync.Mutex // guards lines
	lines map[line]brokenLine
}

// line names the commands of one sender in one entity.
type line struct{ key, from string }

type brokenLine struct {
	first   pending.Notice
	heardAt time.Time
}

// take takes the notices of one epoch, and reports whether a command among them waits for a fix.
func (b *brokenLines) take(notices []merger.Message[pending.Notice]) (hasAny bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range notices {
		n := &notices[i].Value
		at := line{n.Key, n.Line()}
		known, isKnown := b.lines[at]
		switch {
		case n.Call != "", n.Rejected != "", n.OfPresences:
		case n.Untried && isKnown:
			b.lines[at] = brokenLine{known.first, time.Now()}
		case !n.Broken:
			delete(b.lines, at)
		default:
			hasAny = true
			if isKnown || len(b.lines) < maxFailing {
				b.lines = setIn(b.lines, at, brokenLine{*n, time.Now()})
			}
		}
	}
	return hasAny
}

// err returns nil if no command waits for a fix. Otherwise it names the one that has waited longest.
func (b *brokenLines) err() error {
	b.mu.Lock()
	defer b.mu.Unlock()

	// Each try renews its notice, so these have ended while another member coordinated.
	maps.DeleteFunc(b.lines, func(_ line, x brokenLine) bool { return time.Since(x.heardAt) > forgetAfter })
	var oldest *pending.Notice
	for _, x := range b.lines {
		if oldest == nil || x.first.Since < oldest.Since {
			oldest = &x.first
		}
	}
	if oldest == nil {
		return nil
	}

	origin, isInput := strings.CutPrefix(oldest.From, "@")
	if !isInput {
		origin = layout.Sent
	}
	const text = "%.100q waits for a fix in entity %.200q (see sheaf pending): %s"
	why := fmt.Errorf(text, oldest.Type(), oldest.Key, oldest.Waits)
	return &api.RejectedError{Origin: origin, Count: len(b.lines), Err: errkind.Unfinished{Err: why}}
}

// markWithin bounds the time for which the mark delays other notices.
const markWithin = 5 * time.Second

// takeBroken takes the notices of one epoch. It marks the store before it returns, since the instance may be closing.
func (d *Dispatcher) takeBroken(ctx context.Context, notices []merger.Message[pending.Notice]) {
	if !d.broken.take(notices) || d.broken.marked.Load() || d.env.Newest().Steering.Holds {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, markWithin)
	defer cancel()
	d.broken.marked.Store(d.env.mark(ctx, false) == nil) // after a failure, the next notice tries again
}

// HasRetried implements [inside.CallRunner].
func (d *Dispatcher) HasRetried() bool { return d.env.hasRetried.Load() }

// whyUnfinished returns the error for the close of an instance that leaves such commands to nobody.
func (d *Dispatcher) whyUnfinished() error {
	if !isClosed(d.started) || !d.env.leads(d.env.Newest()) {
		return nil
	}
	return d.broken.err()
}
