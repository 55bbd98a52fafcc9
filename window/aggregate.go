package window

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
)

// ErrLate is the reason why an event is rejected that came after its time was closed.
var ErrLate = errors.New("the event came too late: raise App.Lateness or the Grace, or give late events an output")

// Aggregate sums up the events of each key and window in a value of type A. Each window is closed once, when the app's time has passed its end
// and the grace, or when all sources have ended. A window without events does not exist.
type Aggregate[K sheaf.Key, E, A any] struct {
	Windows Windows
	// Grace keeps windows open for longer, without holding back the app's other wake-ups as App.Lateness does. An app that follows this one
	// needs as much Lateness.
	Grace time.Duration
	// Zero returns the value with which a window begins, such as an empty map. If it is nil, that is the zero A.
	Zero func() A
	// Add adds an event to the value of a window. Events may come in any order.
	Add func(sum *A, e E)
	// Merge adds the value of a later session to the value of an earlier one, when an event joins them. Only sessions need it.
	Merge func(into *A, later A)
	// Close gets each window that is over, in the order of their ends. It may emit and send. But what it sends may come too late for other
	// windows of the same app, so feed those to a second app.
	Close func(t *sheaf.Turn, key K, w Span, sum A)
	// Late gets the events whose windows are all closed. With sessions, it gets the events that are older than the grace allows and lie in no open
	// session. The app lists it among its outputs. If it is nil, they are rejected with [ErrLate].
	Late *sheaf.Output[E]
}

// Open is the state of a key of an [Aggregate]: its open windows, the oldest first.
type Open[A any] []Window[A]

// Window is one open window. Its times are milliseconds since 1970.
type Window[A any] struct {
	Start int64 `cbor:"s"`
	End   int64 `cbor:"e"`
	Sum   A     `cbor:"a"`
}

// Update is the app's Update, or a part of it.
func (a Aggregate[K, E, A]) Update(t *sheaf.Turn, open *Open[A], e E) error {
	if err := a.check(); err != nil {
		return err
	}
	first, add := open.firstEnd(), a.addToWindows
	if a.Windows.step == 0 {
		add = a.addToSession
	}
	switch added := add(t, open, e); {
	case !added && a.Late == nil:
		return ErrLate
	case !added:
		a.Late.Emit(t, e)
	}
	if len(*open) == 0 || !t.Existed() || open.firstEnd() != first || first <= passed(t, a.Grace) { // a wake-up may have been rejected
		a.next(t, *open)
	}
	return nil
}

var (
	errIncomplete = errors.New("window: an Aggregate needs Windows, Add and Close, and a Grace that is not negative")
	errNoMerge    = errors.New("window: an Aggregate of sessions needs Merge")
)

func (a *Aggregate[K, E, A]) check() error {
	switch {
	case a.Windows.size == 0 || a.Add == nil || a.Close == nil || a.Grace < 0:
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

// addToWindows adds an event to those of its windows that are not closed, and reports whether there are some.
func (a *Aggregate[K, E, A]) addToWindows(t *sheaf.Turn, open *Open[A], e E) (added bool) {
	closed := passed(t, a.Grace)
	for start := range a.Windows.startsFor(t.Now().UnixMilli()) {
		end := start + a.Windows.size
		if end <= closed {
			break
		}
		i, found := slices.BinarySearchFunc(*open, end, func(w Window[A], end int64) int { return cmp.Compare(w.End, end) })
		if !found {
			*open = slices.Insert(*open, i, a.begin(start, end))
		}
		a.Add(&(*open)[i].Sum, e)
		added = true
	}
	return added
}

// addToSession adds an event to a session, and joins those that it connects. It returns false if the event might belong to a closed one.
func (a *Aggregate[K, E, A]) addToSession(t *sheaf.Turn, open *Open[A], e E) bool {
	all, at := *open, t.Now().UnixMilli()
	i, _ := slices.BinarySearchFunc(all, at+1, func(w Window[A], end int64) int { return cmp.Compare(w.End, end) })
	if within := i < len(all) && all[i].Start <= at; !within && at < passed(t, a.Grace) {
		return false
	}
	end := at + a.Windows.size
	if i == len(all) || all[i].Start >= end {
		all = slices.Insert(all, i, a.begin(at, end))
	}
	w := &all[i]
	w.Start, w.End = min(w.Start, at), max(w.End, end)
	if a.Add(&w.Sum, e); i+1 < len(all) && all[i+1].Start < w.End {
		a.Merge(&w.Sum, all[i+1].Sum)
		w.End = all[i+1].End
		all = slices.Delete(all, i+1, i+2)
	}
	*open = all
	return true
}

// Wake is the app's Wake.
func (a Aggregate[K, E, A]) Wake(t *sheaf.Turn, key K, open *Open[A]) error {
	if err := a.check(); err != nil {
		return err
	}
	n := 0
	for until := due(t, a.Grace); n < len(*open) && (*open)[n].End <= until; n++ {
		w := (*open)[n]
		a.Close(t, key, Span{timeOf(w.Start), timeOf(w.End)}, w.Sum)
	}
	*open = slices.Delete(*open, 0, n)
	a.next(t, *open)
	return nil
}

// next sets the wake-up for the oldest window, or deletes a key that has none.
func (a *Aggregate[K, E, A]) next(t *sheaf.Turn, open Open[A]) {
	if len(open) == 0 {
		t.Delete()
	} else {
		t.WakeAt(timeOf(open[0].End).Add(a.Grace))
	}
}
