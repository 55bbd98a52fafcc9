package window

import (
	"errors"
	"iter"
	"slices"
	"sort"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/partition/step"
)

// ErrLate is the reason why an event is rejected that came after its time was closed.
// For the events of a source, the error of Flush or Close names the setting that would have helped.
var ErrLate = errkind.ErrLate

// Aggregate sums up the events of each key and window in a value of type A. Each window is closed
// once, when the watermark has passed its end and the grace, or when all sources have ended. A
// window without events does not exist, so fill such gaps where you read the results.
//
// A closed window is no longer in the state. To read it later, emit its value with its key and
// [Span] to a database, or to a second app that keeps the latest values. A sink can get the same
// window twice if you roll back, set the time back, or attach or reopen a source after all sources
// had ended.
//
// # Changing the settings
//
// You can deploy other settings on an existing store. It remembers up to which time windows have
// closed, even for deleted keys.
//   - A longer Grace does not reopen closed windows, sessions or joins. Their events remain late.
//   - With a shorter Grace, an open window may still wait for the old Grace, but never longer.
//   - Another gap of sessions, or another Within of a [Join], applies to events from then on.
//   - With another size or slide, open windows keep their spans, and take events until they end.
//     The first new window starts where they end, so it may be shorter than the new size.
//   - The same holds for another offset or zone, and for a return to an earlier size, if the key
//     has open windows. If it has none, its first new window may overlap windows that have closed.
//     It then reports its full Span, but lacks their events.
//
// The store remembers at least 64 settings, where a setting is one choice of size, slide, offset
// and zone, or one gap, or one Within. Settings that you no longer use count too. Further settings
// still work, but the store does not remember which of their windows have closed. A longer Grace
// can then reopen a window, so that Close gets it twice, and after a change of the size the first
// new window may lack events.
type Aggregate[K sheaf.Key, E, A any] struct {
	Windows Windows
	// Replaces names the windows of another size that an earlier program had for these keys. The first new window then begins where those are
	// closed, also for a key that is gone. An app whose Wake is the method Wake itself needs none, unless it has FollowSources without TimeOf.
	//
	// Suppose that you change from hours to days at 10:20. A key had one event at 9:30, and was
	// deleted when that hour closed. With Replaces: Tumbling(time.Hour), its first new window runs
	// from 10:00 to midnight. Otherwise it would report the whole day, but lack the event of 9:30.
	Replaces Windows
	// Grace keeps windows open for longer, without holding back the app's other timers as App.Lateness does. An app
	// that follows this one needs as much Lateness.
	Grace time.Duration
	// Zero returns the value with which a window begins, such as an empty map. If it is nil, that is the zero A.
	Zero func() A
	// Add adds an event to the value of a window. Events may come in any order. With sliding
	// windows, it runs once for each window that holds the event.
	Add func(sum *A, e E)
	// Merge adds the value of a later session to the value of an earlier one, when an event joins them. Only sessions need it.
	Merge func(into *A, later A)
	// Close gets each window that is over, in the order of their ends. It may emit and send. But what it sends may come too late for other
	// windows of the same app, so feed those to a second app.
	Close func(t *sheaf.Turn, key K, w Span, sum A)
	// Running gets the value so far of each window to which an event was just added. It may be nil,
	// and with it Close may be. It must not change the value.
	// Running values depend on the order in which events
	// arrive, and a session's Span changes as it grows. The final value depends on that order only
	// if the result of Add does, or if events are late.
	Running func(t *sheaf.Turn, key K, w Span, sum A)
	// Late gets the events whose windows are all closed. With sessions, it gets the events that are
	// older than the grace allows and lie in no open session. The app lists it among its outputs.
	// If it is nil, they are rejected with [ErrLate]. An event of which only some sliding windows
	// have closed is added to the others. A session's gap does not extend the grace.
	Late *sheaf.Output[E]
}

// Open is the state of a key of an [Aggregate]: its open windows, the oldest first.
type Open[A any] []Window[A]

// Window is one open window. Its times are milliseconds since 1970.
type Window[A any] struct {
	Start int64 `cbor:"s"`
	End   int64 `cbor:"e"`
	Sum   A     `cbor:"a"`
	Role  role  `cbor:"r"`
}

// All yields the open windows with their values so far, the oldest first. Their times are in UTC.
func (o Open[A]) All() iter.Seq2[Span, A] {
	return func(yield func(Span, A) bool) {
		for _, w := range o {
			if w.Role != reserved && !yield(Span{timeOf(w.Start), timeOf(w.End)}, w.Sum) {
				return
			}
		}
	}
}

// Update is the app's Update, or a part of it.
func (a Aggregate[K, E, A]) Update(t *sheaf.Turn, open *Open[A], e E) error {
	if err := a.check(); err != nil {
		return err
	}
	first := open.firstEnd()
	var added bool
	if a.Windows.step == 0 {
		added = a.addToSession(t, open, e)
	} else {
		added = a.addToWindows(t, open, e)
	}
	switch {
	case !added && a.Late == nil:
		return ErrLate
	case !added:
		a.Late.Emit(t, e)
	}
	if len(*open) == 0 || !t.Existed() || open.firstEnd() != first || first <= passed(t, a.Grace) { // a wake-up may have been rejected
		a.next(t, open)
	}
	return nil
}

var (
	errIncomplete = errors.New("window: an Aggregate needs Windows, Add, Close or Running, and a Grace that is not negative")
	errNoMerge    = errors.New("window: an Aggregate of sessions needs Merge")
)

func (a *Aggregate[K, E, A]) check() error {
	switch {
	case a.Windows.size == 0 || a.Add == nil || a.Close == nil && a.Running == nil || a.Grace < 0:
		return errIncomplete
	case a.Windows.step == 0 && a.Merge == nil:
		return errNoMerge
	}
	return nil
}

func (o Open[A]) firstEnd() int64 {
	if len(o) == 0 {
		return 0
	}
	return o[0].End
}

func (a *Aggregate[K, E, A]) begin(start, end int64) Window[A] {
	w := Window[A]{Start: start, End: end}
	if a.Zero != nil {
		w.Sum = a.Zero()
	}
	return w
}

// endingAt returns the place of the first window that ends at a time or later, and whether it ends then.
func (o Open[A]) endingAt(end int64) (int, bool) {
	i := len(o)
	if i > 0 && o[i-1].End >= end { // most events are for the newest window, or for a new one
		if i--; i > 0 && o[i-1].End >= end {
			i = sort.Search(i, func(i int) bool { return o[i].End >= end })
		}
	}
	return i, i < len(o) && o[i].End == end
}

// addToWindows adds an event to those of its windows that are not closed, and reports whether there are some.
func (a *Aggregate[K, E, A]) addToWindows(t *sheaf.Turn, open *Open[A], e E) (added bool) {
	at, closed := now(t), passed(t, a.Grace)
	began := step.Of(t).Began(a.Windows.known, a.Replaces.known) // for every event, so that the store knows each size that is in use
	start, end := a.Windows.latest(at)
	if !open.endsWith(start, end) {
		a.resize(open)
	}
	if at < open.resizedAt() {
		return a.addToFormer(t, open, e, closed, began)
	}
	i, after := len(*open), max(at, closed)
	if a.Running == nil && a.Windows.zone == nil { // most events find all their windows, as the newest ones
		for all := *open; end > after && all[:i].endsWith(start, end); start, end = start-a.Windows.step, end-a.Windows.step {
			i, added = i-1, true
			a.Add(&all[i].Sum, e)
		}
	}
	for ; end > after; start, end = start-a.Windows.step, end-a.Windows.step {
		found := i > 0 && (*open)[i-1].End == end // just before the window of the last round
		if i--; !found {
			i, found = open.endingAt(end)
		}
		if !found && !a.insert(t, open, i, start, end, began) {
			break
		}
		if w := &(*open)[i]; w.Start <= at {
			a.add(t, w, e)
			added = true
		}
		if a.Windows.zone != nil {
			break
		}
	}
	return added
}

// endsWith reports whether the newest window is a regular one with these times.
func (o Open[A]) endsWith(start, end int64) bool {
	last := len(o) - 1
	return last >= 0 && o[last].End == end && o[last].Start == start && o[last].Role == regular
}

// insert opens a window for the event of a turn, unless a program with another Grace or size has closed that time.
func (a *Aggregate[K, E, A]) insert(t *sheaf.Turn, open *Open[A], i int, start, end, began int64) bool {
	if now(t) < began || end <= appTime(t) && end <= step.Of(t).Closed(a.Windows.setting()) {
		return false
	}
	w := a.begin(max(start, began), end)
	if start < began {
		w.Role = shortened
	}
	if cap(*open) == 0 { // room for all windows of this event
		*open = make(Open[A], 0, (a.Windows.size+a.Windows.step-1)/a.Windows.step)
	}
	*open = slices.Insert(*open, i, w)
	return true
}

func (a *Aggregate[K, E, A]) add(t *sheaf.Turn, w *Window[A], e E) {
	if w.Role == reserved {
		*w = a.begin(w.Start, w.End)
		w.Role = shortened
	}
	if a.Add(&w.Sum, e); a.Running != nil {
		a.report(t, w)
	}
}

// report passes a window that has changed to Running.
func (a *Aggregate[K, E, A]) report(t *sheaf.Turn, w *Window[A]) {
	if host := step.Of(t); host.Begin(step.ID{Kind: step.Running, Name: t.Origin(), N: t.Position(), At: w.Start, End: w.End}) {
		a.Running(t, sheaf.KeyOf[K](t), a.Windows.span(w.Start, w.End), w.Sum)
		host.End()
	}
}

// addToSession adds an event to a session, and joins those that it connects. It returns false if the event might belong to a closed one.
func (a *Aggregate[K, E, A]) addToSession(t *sheaf.Turn, open *Open[A], e E) bool {
	all, at := *open, now(t)
	i, _ := all.endingAt(at + 1)
	if within := i < len(all) && all[i].Start <= at; !within && isLate(t, a.Grace, a.Windows.setting()) {
		return false
	}
	end := at + a.Windows.size
	if i == len(all) || all[i].Start >= end {
		all = slices.Insert(all, i, a.begin(at, end))
	}
	w := &all[i]
	w.Start, w.End, w.Role = min(w.Start, at), max(w.End, end), regular
	for a.Add(&w.Sum, e); i+1 < len(all) && all[i+1].Start < w.End; { // more than one if the gap has grown
		a.Merge(&w.Sum, all[i+1].Sum)
		w.End = max(w.End, all[i+1].End)
		all = slices.Delete(all, i+1, i+2)
	}
	if *open = all; a.Running != nil {
		a.report(t, w)
	}
	return true
}

// Wake is the app's Wake.
func (a Aggregate[K, E, A]) Wake(t *sheaf.Turn, key K, open *Open[A]) error {
	if err := a.check(); err != nil {
		return err
	}
	if a.Windows.step != 0 && !t.Ending() {
		a.resize(open)
	}
	host, n := step.Of(t), 0
	for until := due(t, a.Grace.Milliseconds()); n < len(*open) && (*open)[n].End <= until; n++ {
		if w := &(*open)[n]; a.Close != nil && w.Role != reserved && host.Begin(step.ID{Kind: step.Window, At: w.Start, End: w.End}) {
			a.Close(t, key, a.Windows.span(w.Start, w.End), w.Sum)
			host.End()
		}
	}
	if n > 0 && (*open)[n-1].Role != former {
		host.Close(a.Windows.setting(), (*open)[n-1].End)
	}
	*open = dropFirst(*open, n)
	a.next(t, open)
	return nil
}

// next sets the wake-up for the oldest window, or releases a key that has none.
func (a *Aggregate[K, E, A]) next(t *sheaf.Turn, open *Open[A]) {
	if len(*open) == 0 {
		release(t, open)
	} else {
		wakeAt(t, open, timeOf(open.firstEnd()+a.Grace.Milliseconds()))
	}
}
