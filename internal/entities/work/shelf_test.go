package work

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// move is one turn. It returns what it has seen.
type move func(b *box, d *Desk) any

// drawMove returns a move whose new item, if any, has a number.
func drawMove(dice *rand.Rand, number uint64) move {
	at := EarliestDate + dice.Int64N(40) // so many items are due at the same time
	earlier := 1 + dice.Uint64N(number)
	sender := []string{"Box/b", "Box/c", "@desk"}[dice.IntN(3)]
	change := func(do func(*Desk)) move {
		return func(_ *box, d *Desk) any {
			do(d)
			return nil
		}
	}

	switch n := dice.IntN(100); {
	case n < 25:
		return change(func(d *Desk) { d.Add(timerOf(number, at)) })
	case n < 43:
		return change(func(d *Desk) { lineUp(d, commandOf(sender, number)) })
	case n < 58:
		return change(func(d *Desk) { postpone(d, number, at) })
	case n < 68:
		return change(runFirst)
	case n < 78:
		return func(b *box, d *Desk) any { return cancel(b, d, earlier, earlier+1, earlier+2) }
	case n < 84:
		return func(_ *box, d *Desk) any { return drop(d, d.ByID(strconv.FormatUint(earlier, 10))) }
	case n < 88:
		return func(_ *box, d *Desk) any { return drop(d, d.ByStep(earlier, "add")) }
	case n < 92:
		return func(_ *box, d *Desk) any { return wakeAfter(d, earlier) }
	case n < 93:
		return change((*Desk).FetchAll)
	}
	return func(_ *box, d *Desk) any {
		isOdd := func(x *Item) bool { return x.timer%2 == 1 }
		return fmt.Sprint(d.NextTimer(at), d.FirstTimer(at, isOdd), d.lastDueBy(at), d.Inputs(), d.HasLinedTimer())
	}
}

// runFirst ends what is due first, or lets a timer wait in the entity's own line.
func runFirst(d *Desk) {
	switch first := d.First(); {
	case !first.Exists():
	case first.Place == Review:
		d.WakeOverdue(0, first.At)
	case first.Place == Timers && d.HasLine(ownKey):
		d.FallInLine(first, 1)
	case first.Place == Timers && first.Order%2 == 0:
		d.Yield(first, first.At+3, 1)
	default:
		d.End(first)
	}
}

func cancel(b *box, d *Desk, numbers ...uint64) (cancelled int) {
	var all []Item
	for _, number := range numbers {
		if x, found := d.Timer(number, b.edit); found {
			all = append(all, x)
		}
	}
	d.TryEnd(all, b.edit)
	d.EndAll(all)
	return len(all)
}

func drop(d *Desk, x *Item) bool {
	if x != nil {
		d.TurnAway(x.Ref())
	}
	return x != nil
}

func wakeAfter(d *Desk, ticket uint64) (woken Ref) {
	for x := range d.RestingAfter(ticket) {
		woken = x.Ref()
		break
	}
	if woken.Exists() {
		d.WakeReady(woken)
	}
	return woken
}

// With the size 0 each shelf is a plain slice.
func TestShelvesActLikePlainSlices(t *testing.T) {
	t.Parallel()
	const seeds, turns = 9, 250
	mostRows := map[Place]int{}
	for seed := range uint64(seeds) {
		dice := rand.New(rand.NewPCG(seed, 0))
		plain, shelved := newBox(t, 0), newBox(t, []int{1, 2, 5}[seed%3])
		for number := uint64(1); number <= turns; number++ {
			what := fmt.Sprintf("seed %d, turn %d", seed, number)
			next := drawMove(dice, number)
			shelved.isCrowded = dice.IntN(8) == 0
			if dice.IntN(2) == 0 {
				shelved.pending = shelved.stored()
			}

			var got, wanted any
			plain.turn(func(d *Desk) { wanted = next(plain, d) })
			shelved.turn(func(d *Desk) { got = next(shelved, d) })
			want(t, what, got, wanted)
			want(t, what+": the first", shelved.work().First(), plain.work().First())
			want(t, what+": the length", shelved.pending.Len(), plain.pending.Len())
			if number%10 == 0 {
				wantList(t, what, shelved.list(), plain.list())
			}
			for _, p := range shelves() {
				mostRows[p] = max(mostRows[p], shelved.work().Rows(p))
			}
		}

		for !shelved.pending.IsZero() {
			want(t, "the first", shelved.work().First(), plain.work().First())
			plain.turn(runFirst)
			shelved.turn(runFirst)
		}
		want(t, "the plain one is empty too", plain.pending.IsZero(), true)
		want(t, "a head or a page is left", shelved.head != nil || len(shelved.PageMap) > 0, false)
	}
	for _, p := range shelves() {
		want(t, fmt.Sprint(p, " has had many rows"), mostRows[p] > 10, true)
	}
}

// withTimers returns a box in which timer n is due at 10 + n.
func withTimers(t *testing.T, n uint64) *box {
	b := newBox(t, 2)
	b.turn(func(d *Desk) {
		for number := uint64(1); number <= n; number++ {
			d.Add(timerOf(number, 10+int64(number)))
		}
	})
	return b
}

func TestCrowdedVnodeGetsNoRowUntilItHasRoom(t *testing.T) {
	t.Parallel()
	b := newBox(t, 2)
	b.isCrowded = true
	b.turn(func(d *Desk) {
		for number := uint64(1); number <= 100; number++ {
			d.Add(timerOf(number, 10))
		}
	})
	want(t, "the rows", b.work().Rows(Timers), 0)
	want(t, "the questions for room", b.refusals, 1)

	b.isCrowded = false
	b.turn(func(*Desk) {})
	want(t, "the rows", b.work().Rows(Timers), 98)
}

func TestFoldThatFailsMovesNoRow(t *testing.T) {
	t.Parallel()
	b := withTimers(t, 20)
	b.isCrowded = true
	b.turn(func(d *Desk) {
		for number := uint64(100); number < 120; number++ {
			x := commandOf("@desk", number)
			x.SetHead(&pending.Head{Number: number})
			d.Enqueue(x, Moment{Now: 20})
		}
		want(t, "it folds", d.Fold(), false)
		want(t, "it has moved rows", d.HasMovedRows(), false)
	})

	before := b.list()
	b.isCrowded = false
	b.turn(func(d *Desk) { want(t, "it folds", d.Fold(), true) })
	wantList(t, "the work", b.list(), before)
}

func TestHoldExaminesEachRowOnce(t *testing.T) {
	t.Parallel()
	const timers, punctual = 3 * lookAhead, 2 * lookAhead
	b := withTimers(t, timers)
	examined, turns := 0, 0
	isPunctual := func(x *Item) bool {
		examined++
		return x.timer == punctual
	}
	for at := b.work().FirstPunctualRow(Passers); at != Never; at = b.work().FirstPunctualRow(Passers) {
		turns++
		b.turn(func(d *Desk) {
			d.FetchPunctual(at, Passers, isPunctual)
			if d.HasMovedRows() {
				want(t, "the time of the fetch", at, 10+punctual)
			}
		})
	}
	want(t, "the rows", b.work().Rows(Timers), timers-3)
	want(t, "the turns are few", turns < 6, true)
	want(t, "the rows are examined about once", examined < timers+10, true)
	want(t, "the first row by the other rule", b.work().FirstPunctualRow(PassersAndLeavers), 13)

	b.turn(func(d *Desk) { d.Add(timerOf(timers+1, 500)) })
	want(t, "the first row that nobody has examined", b.work().FirstPunctualRow(Passers), 500)
}

// damageIn returns the error with which a function panics.
func damageIn(try func()) (err error) {
	defer func() { err, _ = recover().(error) }()
	try()
	return nil
}

func wantDamage(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, rows.ErrDamaged) {
		t.Fatalf("got the error %v, want damage", err)
	}
}

// runAll ends one item after the other until it meets damage, and returns their numbers.
func (b *box) runAll() (ids []string, damage error) {
	for damage == nil && b.work().At(b.work().First()) != nil {
		damage = b.tryTurn(func(d *Desk) {
			ids = append(ids, d.At(d.First()).ID())
			d.End(d.First())
		})
		b.pending = b.stored()
	}
	return ids, damage
}

func TestLostPageStopsItsShelfAndLosesNothing(t *testing.T) {
	t.Parallel()
	const length = 30
	var inOrder []string
	for number := 1; number <= length; number++ {
		inOrder = append(inOrder, strconv.Itoa(number))
	}
	for name, add := range map[string]func(*Desk, uint64){
		"timers": func(d *Desk, number uint64) { d.Add(timerOf(number, 10)) },
		"line":   func(d *Desk, number uint64) { lineUp(d, commandOf("Box/b", number)) },
	} {
		for lost := uint64(4); lost <= length; lost += 3 {
			b := newBox(t, 2)
			b.turn(func(d *Desk) {
				for number := uint64(1); number <= length; number++ {
					add(d, number)
				}
			})
			restore := b.lose(labelOf(lost))
			before, damage := b.runAll()
			wantDamage(t, damage)
			wantDamage(t, b.tryTurn(func(*Desk) {}))
			want(t, name+": what is left", b.pending.Len(), length-len(before))

			restore()
			b.turn(func(*Desk) {})
			after, damage := b.runAll()
			must(t, damage)
			want(t, name+": the order", fmt.Sprint(slices.Concat(before, after)), fmt.Sprint(inOrder))
			want(t, name+": the pages", len(b.PageMap), 0)
		}
	}
}

func TestHaltedLineOutlastsTheLastRow(t *testing.T) {
	t.Parallel()
	b := newBox(t, 1)
	b.turn(func(d *Desk) {
		for number := uint64(1); number <= 3; number++ {
			lineUp(d, commandOf("Box/b", number))
		}
	})
	want(t, "the rows", b.work().Rows(Behind), 1)
	restore := b.lose(labelOf(3))
	_, damage := b.runAll()
	wantDamage(t, damage)
	want(t, "the line is there", b.work().HasLine("Box/b"), true)

	restore()
	b.turn(func(d *Desk) { drop(d, d.ByID("3")) })
	ids, damage := b.runAll()
	must(t, damage)
	want(t, "what runs", fmt.Sprint(ids), "[2]")
}

func TestLostPageKeepsAllRowsFromTheState(t *testing.T) {
	t.Parallel()
	b := withTimers(t, 30)
	before := b.list()
	restore := b.lose(labelOf(15))
	wantDamage(t, damageIn(func() { b.work().TryFetchAll(b.edit) }))
	wantDamage(t, b.tryTurn((*Desk).FetchAll))
	wantDamage(t, b.tryTurn(func(d *Desk) { wantDamage(t, d.Unfold()) }))
	want(t, "the rows", b.work().Rows(Timers), 28)

	restore()
	wantList(t, "the work", b.list(), before)
}

func TestLostPageLetsNoWaiterExpireOutOfOrder(t *testing.T) {
	t.Parallel()
	b := newBox(t, 2)
	b.turn(func(d *Desk) {
		for number := uint64(1); number <= 30; number++ {
			postpone(d, number, 100-int64(number))
		}
	})
	restore := b.lose(labelOf(15))
	expire := func(d *Desk) { d.WakeOverdue(0, 100) }
	wantDamage(t, b.tryTurn(expire))
	want(t, "the woken", len(b.work().In(Woken)), 0)

	restore()
	b.turn(expire)
	want(t, "the woken", len(b.work().In(Woken)), 30)
}
