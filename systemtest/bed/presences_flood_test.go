//go:build slow

package bed_test

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/remote"
)

// smallQueue is the room for the frames to one peer. A transport drops the untracked frames that find none.
const smallQueue = 5 << 18

// valueLines are the connections between the members of a [hotel], as far as they carry the values of presences.
type valueLines struct {
	mu        sync.Mutex // guards the fields below
	isLosing  bool
	isStalled bool              // no receiver finishes a packet, so that stays in its sender's queue
	queued    map[[2]string]int // bytes of such packets, by sender and receiver
	finishes  []func()
}

func (l *valueLines) setLosing(isLosing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isLosing = isLosing
}

func (l *valueLines) stall() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isStalled = true
	l.queued = map[[2]string]int{}
}

func (l *valueLines) resume() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, finish := range l.finishes {
		finish()
	}
	l.isStalled = false
	l.queued = nil
	l.finishes = nil
}

// valueTap is the end of the lines in one process.
type valueTap struct {
	remote.Handler
	lines *valueLines
	p     *process
}

// Receive implements [remote.Handler].
func (t valueTap) Receive(from remote.Hello, frame []byte, done func()) error {
	const shownKind = 10
	l, line := t.lines, [2]string{from.Member.Instance, t.p.id}
	isPacket := len(frame) > 0 && frame[0] == shownKind

	l.mu.Lock()
	isLost := isPacket && l.isLosing || done == nil && l.queued[line] > smallQueue
	if isPacket && l.isStalled {
		l.queued[line] += len(frame)
		l.finishes = append(l.finishes, done)
		done = func() {}
	}
	l.mu.Unlock()

	if !isLost {
		return t.Handler.Receive(from, frame, done)
	}
	if isPacket {
		t.p.c.count("lost packets of values", 1)
		done()
	}
	return nil
}

// flood lets two tabs of one member show more than the queue of a peer takes, and times commits beside that.
func (h *hotel) flood() {
	const lounge, rounds = floodedLounge, 64

	// A lost message of the protocol would cost more than any flood may.
	h.net.Disturb(h.delay, 0)
	defer h.net.Disturb(h.delay, h.loss)
	first := h.plan.draw(len(h.members))
	var tabs []*browserTab
	for _, offset := range []int{0, 0, 1, 2} {
		tabs = append(tabs, h.openTab(lounge, patron{}, true, first+offset))
	}
	h.awaitConnections()
	<-time.After(swift / 2) // an instance that has just come still takes over its vnodes
	usual := h.timeCommits(lounge)

	if h.plan.draw(4) > 0 {
		h.count("floods of a stalled queue", 1)
		h.lines.stall()
	}
	var flooding sync.WaitGroup
	flooding.Go(func() {
		ballast := strings.Repeat("x", 15_000)
		for range rounds {
			tabs[0].move(ballast)
			tabs[1].move(ballast)
			<-time.After(25 * time.Millisecond)
		}
	})
	took := h.timeCommits(lounge)
	flooding.Wait()
	took = max(took, h.timeCommits(lounge)) // now the queue is at its fullest
	h.lines.resume()

	// A commit takes a drawn time, and may have to wait for the epoch before it.
	if took > 2*usual+h.base.Epoch {
		h.failf("a flood has delayed a commit: it took %v, and %v before", took, usual)
	}
	h.awaitPages()
	for _, b := range tabs {
		h.users.Go(b.leave)
	}
}

// timeCommits gives two commands through each member, and returns the time of the slowest.
func (h *hotel) timeCommits(lounge string) (slowest time.Duration) {
	for range 2 {
		for _, p := range h.opened() {
			ctx, cancel := context.WithTimeout(p.ctx, swift)
			began := time.Now()
			err := entity.Tell(ctx, receptionOf(p).lounges, lounge, holdLounge{})
			cancel()
			if err != nil {
				h.failf("a flood has delayed a commit: %s: %v", p.name, err)
				return slowest
			}
			slowest = max(slowest, time.Since(began))
		}
	}
	return slowest
}
