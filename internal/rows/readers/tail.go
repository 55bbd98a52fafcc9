package readers

import (
	"context"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/watching"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// tail lets the followers of one log share their reads. All who have come to the same cursor wait for
// one read, and then come to the same cursor again. The last reads are kept for those who lag a little.
type tail struct {
	readers   *Readers
	name      Name
	followers int
	impatient map[*func()]bool // see [WithStall]

	reads  map[rows.Cursor]*sharedRead // that run or are recent, by the cursor that they follow
	recent []*sharedRead               // oldest first
	bytes  int                         // of those
	ended  int                         // counts the reads that have ended
}

// A follower that lags by more than so many reads, or bytes, catches up alone.
const (
	mostRecent      = 32
	mostRecentBytes = 256 << 10
)

// sharedRead waits for what follows a cursor. Its goroutine ends with the last who waits.
type sharedRead struct {
	after   rows.Cursor
	waiting int
	cancel  context.CancelFunc

	done   chan struct{} // is closed once the fields below are set
	number int           // by the order of the ends, from 1
	result advance
	err    error
}

func (rs *Readers) join(of Name) *tail {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	t := rs.tails[of]
	if t == nil {
		t = &tail{readers: rs, name: of, reads: map[rows.Cursor]*sharedRead{}}
		rs.tails[of] = t
	}
	t.followers++
	return t
}

func (t *tail) leave() {
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	t.followers--
	if t.followers == 0 {
		delete(t.readers.tails, t.name)
	}
}

func (t *tail) readsSoFar() int {
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	return t.ended
}

// await returns once something follows a cursor. It takes none of the first so many reads: every
// incarnation of an entity begins at the zero cursor, and those may be of an earlier one.
func (t *tail) await(ctx context.Context, after rows.Cursor, stale int) (advance, error) {
	if ctx.Err() != nil {
		return advance{}, context.Cause(ctx)
	}
	r := t.share(after, stale)
	select {
	case <-r.done:
		return r.result, r.err
	case <-ctx.Done():
	}
	if t.abandon(r) {
		<-r.done
	}
	return advance{}, context.Cause(ctx)
}

// share returns the read that follows a cursor, and starts it if there is none.
func (t *tail) share(after rows.Cursor, stale int) *sharedRead {
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	r := t.reads[after]
	if r == nil || r.number != 0 && r.number <= stale {
		ctx, cancel := context.WithCancel(context.Background())
		r = &sharedRead{after: after, cancel: cancel, done: make(chan struct{})}
		t.reads[after] = r
		go t.run(ctx, r)
	}
	r.waiting++
	return r
}

// abandon cancels a read if nobody else waits for it, and reports whether it has.
func (t *tail) abandon(r *sharedRead) bool {
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	r.waiting--
	if r.waiting > 0 {
		return false
	}
	t.forget(r)
	r.cancel()
	return true
}

// forget needs the lock.
func (t *tail) forget(r *sharedRead) {
	if t.reads[r.after] == r {
		delete(t.reads, r.after)
	}
}

func (t *tail) run(ctx context.Context, r *sharedRead) {
	defer close(r.done)
	defer r.cancel()
	watch := func() (wait func(context.Context), stop func()) { return t.readers.owners.Watch(&t.name.Key) }
	look := func() (_ watching.Next, err error) {
		r.result, err = t.read(ctx, &r.after)
		if r.result.next != r.after {
			return watching.Never, err
		}
		return watching.AfterChange, err
	}
	rest := func() error {
		t.rest(ctx)
		return nil
	}

	t.rest(ctx)
	r.err = watching.Loop(ctx, watch, look, rest)
	t.keep(r)
}

// A read rests first. The writer gets its reply meanwhile, before all followers want a processor. And
// the more they are, the more rows each takes at once: a write to a browser costs some 20 µs.
const (
	leastRest   = time.Millisecond
	restForEach = 100 * time.Microsecond
	mostRest    = 500 * time.Millisecond
)

func (t *tail) rest(ctx context.Context) {
	t.readers.mu.Lock()
	rest := min(leastRest+time.Duration(t.followers)*restForEach, mostRest)
	t.readers.mu.Unlock()
	select {
	case <-time.After(rest):
	case <-ctx.Done(): // the read reports that
	}
}

// keep makes a read that has ended a recent one, if another follower may still come to its cursor.
func (t *tail) keep(r *sharedRead) {
	t.readers.mu.Lock()
	defer t.readers.mu.Unlock()
	t.ended++
	r.number = t.ended
	if r.err != nil || r.waiting >= t.followers {
		t.forget(r)
		return
	}
	t.recent = append(t.recent, r)
	t.bytes += r.result.bytes
	for len(t.recent) > mostRecent || t.bytes > mostRecentBytes {
		t.forget(t.recent[0])
		t.bytes -= t.recent[0].result.bytes
		t.recent = slices.Delete(t.recent, 0, 1)
	}
}
