package bridge

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/connector"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// messageLog holds the messages of an inlet from when they are in order until they are sealed. The
// actor appends to it, and the engine reads it as a source.
//
// The producer could send these messages again, but their parser might then make other events. A
// vnode that restarts must get the same ones as the others have (I25). The log also lets an instance
// close while the producer is away.
type messageLog interface {
	inside.InletLog
	// append takes the next numbers, and one fingerprint for each unless there are none.
	append(messages []numbered, fingerprints []uint64)
	// end says that no message follows.
	end()
}

// typedLog implements [messageLog].
type typedLog[E any] struct {
	size  atomic.Int64  // bytes of all pages
	grown chan struct{} // wakes the reader; there is one at a time

	mu     sync.Mutex // guards the fields below
	copier eventCopier[E]
	pages  []*logPage[E]
	ended  bool
}

// logPage has the whole messages of some consecutive numbers, at least one.
type logPage[E any] struct {
	first, last  uint64 // numbers
	events       keptEvents[E]
	positions    []uint64     // one for each event
	fingerprints []uint64     // from first on, as far as any is known
	undecodable  *undecodable // the last message, if it is one; nothing is added then
	size         int64
}

// pageLen is the number of events, or of messages, from which a page takes no further message.
const pageLen = 1024

var (
	_ sheaf.Source[int]         = (*typedLog[int])(nil)
	_ connector.BadRecordPasser = (*logReader[int])(nil)
)

func newTypedLog[E any]() *typedLog[E] {
	return &typedLog[E]{copier: newEventCopier[E](), grown: make(chan struct{}, 1)}
}

func (l *typedLog[E]) append(messages []numbered, fingerprints []uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var added int64
	for i, message := range messages {
		n := message.number()
		page := l.pageFor(n)
		page.last = n

		var size int64
		switch m := message.(type) {
		case *withEvents[E]:
			size = l.addEvents(page, m)
		case *undecodable:
			page.undecodable = m
			size = int64(len(m.data))
		}
		if fingerprints != nil {
			unknown := make([]uint64, int(n-page.first)-len(page.fingerprints))
			page.fingerprints = append(append(page.fingerprints, unknown...), fingerprints[i])
			size += 8
		}
		page.size += size
		added += size
	}
	l.size.Add(added)
	l.wakeReader()
}

// pageFor returns the page that takes the next number.
func (l *typedLog[E]) pageFor(n uint64) *logPage[E] {
	var last *logPage[E]
	if len(l.pages) > 0 {
		last = l.pages[len(l.pages)-1]
		if len(last.positions) < pageLen && n-last.first < pageLen && last.undecodable == nil {
			return last
		}
	}

	page := &logPage[E]{first: n}
	if last != nil { // a busy log gets the room of a page at once, and a quiet one lets it grow
		page.events = last.events.like()
		page.positions = make([]uint64, 0, cap(page.events.all))
	}
	l.pages = append(l.pages, page)
	return page
}

// addEvents gives the events of a message the last positions of its number. It returns their bytes.
func (l *typedLog[E]) addEvents(page *logPage[E], m *withEvents[E]) (size int64) {
	at := layout.MessageEnd(m.n) - uint64(len(m.events))
	for i := range m.events {
		at++
		page.positions = append(page.positions, at)
		size += 8 + l.copier.add(&page.events, &m.events[i])
	}
	return size
}

func (l *typedLog[E]) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
	l.wakeReader()
}

func (l *typedLog[E]) wakeReader() {
	select {
	case l.grown <- struct{}{}:
	default:
	}
}

// find returns the index of the first page that has a number or a later one.
func (l *typedLog[E]) find(n uint64) int {
	return sort.Search(len(l.pages), func(i int) bool { return l.pages[i].last >= n })
}

// Size implements [inside.InletLog].
func (l *typedLog[E]) Size() int64 { return l.size.Load() }

// Fingerprint implements [inside.InletLog].
func (l *typedLog[E]) Fingerprint(n uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := l.find(n)
	if i == len(l.pages) {
		return 0
	}
	page := l.pages[i]
	if n < page.first || n-page.first >= uint64(len(page.fingerprints)) {
		return 0
	}
	return page.fingerprints[n-page.first]
}

// Drop implements [inside.InletLog]. A page stays until all of it is sealed.
func (l *typedLog[E]) Drop(through uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	sealed := l.find(through + 1)
	for _, page := range l.pages[:sealed] {
		l.size.Add(-page.size)
	}
	l.pages = slices.Delete(l.pages, 0, sealed)
}

// Log is empty, since stores know an inlet by its name alone.
func (*typedLog[E]) Log() string { return "" }

// Open returns a reader of the events after a position, which is never below the sealed one.
func (l *typedLog[E]) Open(_ context.Context, position uint64) (sheaf.Reader[E], error) {
	return &logReader[E]{log: l, at: position}, nil
}

// logReader reads a [typedLog].
type logReader[E any] struct {
	log *typedLog[E]
	at  uint64 // position up to which it has read
}

// Read implements [sheaf.Reader].
func (r *logReader[E]) Read(ctx context.Context, events []E, positions []uint64) (int, error) {
	for {
		if n, err := r.readSome(events, positions); n > 0 || err != nil {
			return n, err
		}
		select {
		case <-r.log.grown:
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// readSome is Read without the wait.
func (r *logReader[E]) readSome(events []E, positions []uint64) (int, error) {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	i := l.find(layout.MessagesUpTo(r.at) + 1)
	switch {
	case i == len(l.pages) && l.ended:
		return 0, io.EOF
	case i == len(l.pages):
		return 0, nil
	}

	page := l.pages[i]
	from, _ := slices.BinarySearch(page.positions, r.at+1)
	if from == len(page.positions) { // the rest of the page has no events
		r.at = layout.MessageEnd(page.last)
		if m := page.undecodable; m != nil {
			return 0, &sheaf.UndecodableError{Position: r.at, Data: bytes.Clone(m.data), Err: m.why}
		}
		return 0, &sheaf.Progress{Position: r.at}
	}

	n := copy(positions, page.positions[from:])
	if err := l.copier.read(events[:n], &page.events, from); err != nil {
		return 0, err
	}
	r.at = positions[n-1]
	return n, nil
}

// PassesBadRecords implements [connector.BadRecordPasser].
func (*logReader[E]) PassesBadRecords() {}

// GivesFreshEvents tells Sheaf that it need not copy the events.
func (*logReader[E]) GivesFreshEvents() {}

// Close implements [sheaf.Reader].
func (*logReader[E]) Close() error { return nil }
