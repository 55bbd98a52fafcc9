//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// joinPatience is how long a tab waits for the answer to a join.
const joinPatience = 20 * time.Second

// browserTab behaves as a page with the library's client, behind a balancer that takes the members in turn.
type browserTab struct {
	h        *hotel
	lounge   string
	visit    patron // without its revision, which the member gives it
	isSlow   bool   // it reads what its peers show only now and then
	next     int    // the member of its next try
	openedAt time.Time

	ctx  context.Context // ends when it is closed
	stop context.CancelFunc

	mu           sync.Mutex       // guards the fields below
	presence     *entity.Presence // nil between two connections
	hangUp       func()           // ends its connection, or its try
	offlineUntil time.Time
	closedAt     time.Time // zero while it is open
	moves        int
	shown        *pointer // nil if it shows nothing
	page         map[string]pointer
}

// pointer is what a tab shows.
type pointer struct {
	Lounge, Tab string
	Move        int
	Ballast     string `json:",omitempty"`
}

// String leaves the ballast out.
func (p pointer) String() string { return fmt.Sprint(p.Tab, "@", p.Move) }

// openTab starts a tab, whose first try goes to the member with some index.
func (h *hotel) openTab(lounge string, visit patron, isSlow bool, member int) *browserTab {
	b := &browserTab{h: h, lounge: lounge, isSlow: isSlow, next: member, openedAt: time.Now(), hangUp: func() {}}
	b.ctx, b.stop = context.WithCancel(h.over)

	h.record.Lock()
	visit.Tab = fmt.Sprint("tab", len(h.tabs))
	b.visit = visit
	h.tabs = append(h.tabs, b)
	h.record.Unlock()

	b.tracef("opens in %s: %+v", lounge, visit)
	h.browsers.Go(b.run)
	return b
}

func (b *browserTab) tracef(format string, args ...any) {
	b.h.tracef("%s  %s", b.visit.Tab, fmt.Sprintf(format, args...))
}

// run joins again and again, until the tab is closed or gets a final answer.
func (b *browserTab) run() {
	for b.ctx.Err() == nil {
		if p := b.nextMember(); p != nil {
			b.connect(receptionOf(p))
		}
		select {
		case <-time.After(time.Duration(500+b.h.draw(1000)) * time.Millisecond):
		case <-b.ctx.Done():
		}
	}
}

// nextMember skips those that do not run. It returns nil if the tab reaches none.
func (b *browserTab) nextMember() *process {
	b.mu.Lock()
	isOffline := time.Now().Before(b.offlineUntil)
	b.mu.Unlock()
	if isOffline || b.h.isUnready.Load() {
		return nil
	}
	for range b.h.members {
		p := b.h.processOf(b.h.members[b.next%len(b.h.members)])
		b.next++
		if p != nil && p.running() {
			return p
		}
	}
	return nil
}

// connect makes one try, and returns when its connection has ended.
func (b *browserTab) connect(r *reception) {
	ctx, hangUp := context.WithCancel(b.ctx)
	defer hangUp()
	defer context.AfterFunc(r.p.ctx, hangUp)()
	b.mu.Lock()
	b.hangUp = hangUp
	b.mu.Unlock()

	visit := b.visit
	visit.Revised = r.revision
	impatience := time.AfterFunc(joinPatience, hangUp)
	presence, err := entity.Join(ctx, r.lounges, b.lounge, visit.Tab, visit)
	impatience.Stop()
	if err != nil {
		b.tracef("fails to join at %s: %v", r.p.name, err)
		b.takeError(err, "")
		return
	}

	b.tracef("is %s at %s", presence.ID(), r.p.name)
	b.h.count("connections", 1)
	b.setPresence(presence)
	b.read(presence)
	b.setPresence(nil)
	why := context.Cause(presence.Context())
	b.tracef("is disconnected: %v", why)
	b.takeError(why, presence.ID())
}

// takeError closes the tab if an error is final, and checks that it has a reason then.
func (b *browserTab) takeError(err error, id string) {
	switch {
	case !b.isOpen(), errors.Is(err, entity.ErrPresenceLost), errors.Is(err, context.Canceled):
	case errors.Is(err, entity.ErrBusy): // status 503, as while the owner runs an older version
		b.h.count("joins that meet a busy entity", 1)
	case errors.Is(err, errLocked) && b.visit.Edits:
		b.h.count("joins that meet the lock", 1)
		b.vanish()
	case errors.Is(err, entity.ErrPresenceEnded) && b.h.mayHaveEnded(b, id):
		b.h.count("tabs that their entities end", 1)
		b.vanish()
	case errors.Is(err, entity.ErrPresenceEnded), errors.As(err, new(*sheaf.RefusedError)):
		b.h.failf("a tab gives up without a reason: %s as %q: %v", b.visit.Tab, id, err)
		b.vanish()
	default:
		b.h.count("joins that fail otherwise", 1)
	}
}

// setPresence shows the newest value on a new connection.
func (b *browserTab) setPresence(p *entity.Presence) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.presence = p
	b.page = nil
	if p != nil && b.moves > 0 {
		_ = p.Show(b.shown) // if the connection has ended, the next one shows it
	}
}

// read keeps the page until the connection ends.
func (b *browserTab) read(p *entity.Presence) {
	for page := range entity.Peers[pointer](p) {
		for id, value := range page {
			if value.Lounge != b.lounge {
				b.h.failf("a page has a value of another entity: %s sees %v as %s", b.visit.Tab, value, id)
			}
		}
		b.mu.Lock()
		b.page = page
		b.mu.Unlock()
		if b.isSlow {
			b.h.pause(p.Context(), slowestRead)
		}
	}
}

const slowestRead = 2 * time.Second

// move shows a new value.
func (b *browserTab) move(ballast string) {
	b.show(&pointer{Lounge: b.lounge, Tab: b.visit.Tab, Ballast: ballast})
}

func (b *browserTab) show(value *pointer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.moves++
	if value != nil {
		value.Move = b.moves
	}
	b.shown = value
	if b.presence != nil {
		_ = b.presence.Show(value) // as in setPresence
	}
}

// goOffline breaks the connection, and lets the tab's tries fail for some time.
func (b *browserTab) goOffline(d time.Duration) {
	b.tracef("is offline for %v", d)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.offlineUntil = time.Now().Add(d)
	b.hangUp()
}

// vanish closes the tab without a word.
func (b *browserTab) vanish() {
	b.markClosed()
	b.stop()
}

// leave closes the tab, and says so if it has a connection.
func (b *browserTab) leave() {
	defer b.stop()
	if p := b.markClosed(); p != nil {
		ctx, cancel := context.WithTimeout(b.h.over, joinPatience)
		defer cancel()
		left := make(chan error, 1)
		go func() { left <- p.Leave(ctx) }()

		// The tab stops once Leave has ended its connection, or it would join again.
		<-p.Context().Done()
		b.stop()
		b.tracef("has left: %v", <-left)
	}
}

func (b *browserTab) markClosed() *entity.Presence {
	b.tracef("closes")
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closedAt.IsZero() {
		b.closedAt = time.Now()
	}
	return b.presence
}

func (b *browserTab) isOpen() bool { return b.closingTime().IsZero() }

func (b *browserTab) closingTime() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.closedAt
}

// id returns that of its presence; nothing between two connections.
func (b *browserTab) id() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.presence == nil || b.presence.Context().Err() != nil {
		return ""
	}
	return b.presence.ID()
}

// screen returns what the tab shows, and what it sees. Nobody may change either.
func (b *browserTab) screen() (shown *pointer, page map[string]pointer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.shown, b.page
}
