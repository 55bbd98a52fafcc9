package window

import (
	"errors"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/partition/step"
)

// Join pairs the events of two inputs that have the same key and are at most a time apart. The app's Update calls [Join.Left] or [Join.Right].
// A key keeps its events for Within and the grace.
//
// To join three or more inputs, write the state yourself, with a field for each input. Once all
// fields are set, emit the result and delete the key. Set a timer in case an input never arrives.
// To join two tables with the same key, keep both rows in that key's state.
//
// A join with a table, through a view or in the state of the table's key, does not update earlier
// results when a row changes. For that, keep the ids of a customer's orders in the customer's
// state, and emit a correction for each at every change. That suits some thousands of orders,
// because Sheaf writes the whole state. With more, write both to a database, and join them in your
// queries.
//
// If orders must wait for their customer, send both inputs to one app, with the customer as the
// key. Keep early orders in the state, and emit them when the customer arrives. Set a timer to
// limit the wait.
//
// In that way, as through a view, an order gets the customer's newest address. To give it the
// address as of the order's own time, for example in a backfill, use one app with event time, set
// MinSources to 2, and run the events in an [InOrder].
type Join[K sheaf.Key, L, R any] struct {
	Within time.Duration
	// Grace keeps events for longer, see [Aggregate]. An event that is older than the watermark by more is rejected
	// with [ErrLate].
	Grace time.Duration
	// Match gets each pair once, when its second event comes.
	Match func(t *sheaf.Turn, key K, l L, r R)
	// LeftAlone and RightAlone get each event that has found no partner, once its time is over. They may be nil.
	LeftAlone  func(t *sheaf.Turn, key K, l L)
	RightAlone func(t *sheaf.Turn, key K, r R)
}

// Sides is the state of a key of a [Join]: the events that may still find a partner, the oldest first.
type Sides[L, R any] struct {
	Left  []Waiting[L] `cbor:"l"`
	Right []Waiting[R] `cbor:"r"`
}

// Waiting is an event of a join. Its time is in milliseconds since 1970.
type Waiting[E any] struct {
	At      int64 `cbor:"t"`
	Event   E     `cbor:"e"`
	Matched bool  `cbor:"m"`
}

var errJoin = errors.New("window: a Join needs Match, and Within and Grace must not be negative")

// Left takes an event of the left input.
func (j Join[K, L, R]) Left(t *sheaf.Turn, s *Sides[L, R], l L) error {
	if err := j.admit(t); err != nil {
		return err
	}
	meet(t, j.Within, &s.Left, s.Right, l, func(r R) { j.Match(t, sheaf.KeyOf[K](t), l, r) })
	j.next(t, s)
	return nil
}

// Right takes an event of the right input.
func (j Join[K, L, R]) Right(t *sheaf.Turn, s *Sides[L, R], r R) error {
	if err := j.admit(t); err != nil {
		return err
	}
	meet(t, j.Within, &s.Right, s.Left, r, func(l L) { j.Match(t, sheaf.KeyOf[K](t), l, r) })
	j.next(t, s)
	return nil
}

func (j *Join[K, L, R]) admit(t *sheaf.Turn) error {
	switch {
	case j.Match == nil || j.Within < 0 || j.Grace < 0:
		return errJoin
	case isLate(t, j.Grace, j.setting()):
		return ErrLate
	}
	return nil
}

// meet adds the event of a turn to its own side, and calls match for each partner on the other.
func meet[A, B any](t *sheaf.Turn, within time.Duration, own *[]Waiting[A], others []Waiting[B], e A, match func(B)) {
	w, most := Waiting[A]{At: now(t), Event: e}, within.Milliseconds()
	for i := firstAfter(others, w.At-most-1); i < len(others) && others[i].At <= w.At+most; i++ {
		w.Matched, others[i].Matched = true, true
		match(others[i].Event)
	}
	*own = slices.Insert(*own, firstAfter(*own, w.At), w)
}

func firstAfter[E any](side []Waiting[E], at int64) int {
	return sort.Search(len(side), func(i int) bool { return side[i].At > at })
}

// Wake is the app's Wake.
func (j Join[K, L, R]) Wake(t *sheaf.Turn, key K, s *Sides[L, R]) error {
	until := due(t, j.kept())
	if min(oldestOf(s.Left), oldestOf(s.Right)) <= until {
		step.Of(t).Close(j.setting(), before(min(now(t), appTime(t)), j.Grace.Milliseconds()))
	}
	s.Left, s.Right = expire(t, key, "left", s.Left, until, j.LeftAlone), expire(t, key, "right", s.Right, until, j.RightAlone)
	j.next(t, s)
	return nil
}

func (j *Join[K, L, R]) setting() step.Setting {
	return step.Setting{Kind: step.Join, Size: j.Within.Milliseconds()}
}

// kept returns the milliseconds after which no partner of an event can come.
func (j *Join[K, L, R]) kept() int64 { return j.Within.Milliseconds() + j.Grace.Milliseconds() + 1 }

// expire removes the events up to a time.
func expire[K sheaf.Key, E any](t *sheaf.Turn, key K, name string, side []Waiting[E], until int64, alone func(*sheaf.Turn, K, E)) []Waiting[E] {
	host, id, n := step.Of(t), step.ID{Kind: step.Alone, Name: name}, 0
	for ; n < len(side) && side[n].At <= until; n++ {
		if id.N++; side[n].At != id.At {
			id.At, id.N = side[n].At, 1
		}
		if alone != nil && !side[n].Matched && host.Begin(id) {
			alone(t, key, side[n].Event)
			host.End()
		}
	}
	return dropFirst(side, n)
}

// next sets the wake-up for the oldest event, or releases a key that has none.
func (j *Join[K, L, R]) next(t *sheaf.Turn, s *Sides[L, R]) {
	if oldest := min(oldestOf(s.Left), oldestOf(s.Right)); oldest == math.MaxInt64 {
		release(t, s)
	} else {
		wakeAt(t, s, timeOf(oldest+j.kept()))
	}
}

func oldestOf[E any](side []Waiting[E]) int64 {
	if len(side) == 0 {
		return math.MaxInt64
	}
	return side[0].At
}
