//go:build slow

package bed_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// cellCount is the number of the entities for which all commands of an [exchange] compete.
const cellCount = 5

// slowestCall is long enough for transactions to stall behind it.
const slowestCall = 12 * time.Second

// unit is what must be all or nothing, and have one place in the serial order: a transaction, or one plain command.
type unit struct {
	top     *node
	sort    unitSort
	request *request

	files bool  // no caller gets its testimony, so it stores that in its cell
	inner *unit // of a plain command: that of its step; nil if it has none
	next  *unit // of a transaction: its next part; nil if it has none

	slow   time.Duration // of a plain command: how long its call takes; 0 if it has none
	aborts bool          // of a passer

	mayBeBusy bool // it can wait for itself
}

type unitSort string

const (
	atomicUnit unitSort = "atomic"
	plainUnit  unitSort = "plain"
	passerUnit unitSort = "passer"
)

// node is one command in the tree of a unit. It reads its cell, does its acts, and has rounds of steps.
type node struct {
	id     string // that of its sender, and then the number of its round and a letter
	unit   *unit
	parent *node
	round  int // in its parent
	cell   string
	acts   []act
	rounds []volley

	within     time.Duration
	isOptional bool // its sender goes on after its error
	refuses    bool // after all its steps
	hasBug     bool // it panics after all its steps, until the deploy

	tries, lastTry atomic.Int64 // how many times its method has seen, and the last of these
}

// volley is one round of steps.
type volley struct {
	sort  volleySort
	steps []*node
}

type volleySort string

const (
	allVolley       volleySort = "all"
	raceVolley      volleySort = "race"
	unawaitedVolley volleySort = "unawaited"
)

// act is something that a node does in its own cell. All but the last two leave its id somewhere.
type act string

const (
	marks     act = "mark"
	addsRow   act = "row"
	setsTimer act = "timer"
	sendsEcho act = "send"
	emitsRow  act = "emit"
	callsOut  act = "call"
	readsRows act = "read"
	cancels   act = "cancel" // the newest timer
)

func (n *node) does(a act) bool { return slices.Contains(n.acts, a) }

// any reports whether the node, or one below it, has a property.
func (n *node) any(has func(*node) bool) bool {
	return has(n) || slices.ContainsFunc(n.rounds, func(v volley) bool {
		return slices.ContainsFunc(v.steps, func(x *node) bool { return x.any(has) })
	})
}

// anyAbove is the same for the node and those that wait for it.
func (n *node) anyAbove(has func(*node) bool) bool {
	return n != nil && (has(n) || n.parent.anyAbove(has))
}

// isDoomed reports whether nothing that it does can ever count.
func (n *node) isDoomed() bool { return n.anyAbove(func(x *node) bool { return x.refuses }) }

// precedes reports whether it has ended before another node of its unit begins.
func (n *node) precedes(other *node) bool {
	return n.anyAbove(func(x *node) bool {
		return other.anyAbove(func(y *node) bool { return x.parent == y.parent && x.round < y.round })
	})
}

// mayWaitForItself reports whether a step calls back, or two branches may come to hold what the other needs.
func (n *node) mayWaitForItself() bool {
	return n.any(func(x *node) bool {
		needsCell := func(y *node) bool { return y != x && y.cell == x.cell }
		return x.any(needsCell) || len(x.rounds) > 0 && x.parent != nil && n.any(func(y *node) bool {
			return needsCell(y) && y.parent != n && !x.precedes(y) && !y.precedes(x)
		})
	})
}

// mayTangle reports whether a step may see what another branch has done.
func (n *node) mayTangle() bool {
	return n.any(func(x *node) bool {
		return n.any(func(y *node) bool { return x != y && x.cell == y.cell && !x.precedes(y) && !y.precedes(x) })
	})
}

func (n *node) String() string {
	var out strings.Builder
	fmt.Fprint(&out, n.id, "@", n.cell, n.acts)
	if n.within > 0 {
		fmt.Fprint(&out, " within ", n.within)
	}
	for i, is := range []bool{n.isOptional, n.refuses, n.hasBug} {
		if is {
			out.WriteString([]string{" optional", " refuses", " panics"}[i])
		}
	}
	for _, v := range n.rounds {
		fmt.Fprint(&out, " ", v.sort, v.steps)
	}
	return out.String()
}

func (u *unit) String() string {
	text := fmt.Sprint(u.sort, " ", u.top)
	if u.slow > 0 {
		text += fmt.Sprint(", with a call of ", u.slow)
	}
	if u.aborts {
		text += ", which aborts"
	}
	if u.inner != nil {
		text += fmt.Sprint(", with a step to ", u.inner)
	}
	if u.next != nil {
		text += fmt.Sprint(", and then ", u.next)
	}
	return text
}

// forest has the units of a schedule. Its shape does not change once the members run.
type forest struct {
	d       *dice
	units   []*unit
	nodes   map[string]*node
	hasBugs bool
}

func (f *forest) newUnit(sort unitSort, cell string) *unit {
	u := &unit{sort: sort}
	u.top = &node{id: fmt.Sprint("u", len(f.units)), unit: u, cell: cell}
	f.units = append(f.units, u)
	f.nodes[u.top.id] = u.top
	return u
}

// addRound gives a node a further round, with a step to each of some cells.
func (f *forest) addRound(n *node, sort volleySort, cells ...string) (steps []*node) {
	for i, cell := range cells {
		id := fmt.Sprintf("%s.%d%c", n.id, len(n.rounds), 'a'+i)
		f.nodes[id] = &node{id: id, unit: n.unit, parent: n, round: len(n.rounds), cell: cell}
		steps = append(steps, f.nodes[id])
	}
	n.rounds = append(n.rounds, volley{sort, steps})
	return steps
}

func (f *forest) drawCell() string { return fmt.Sprint("c", f.d.draw(cellCount)) }

// drawReceiver returns a cell that seldom waits for a step of a node.
func (f *forest) drawReceiver(n *node) string {
	for {
		cell := f.drawCell()
		if !n.anyAbove(func(x *node) bool { return x.cell == cell }) || f.d.draw(20) == 0 {
			return cell
		}
	}
}

// drawActs leaves a third of the nodes without any effect.
func (f *forest) drawActs(n *node) {
	switch f.d.draw(6) {
	case 0:
	case 1:
		n.acts = []act{readsRows}
	case 2: // its state stays as it is
		n.acts = []act{oneOf(f.d, addsRow, sendsEcho, emitsRow, callsOut, cancels)}
	default:
		n.acts = []act{marks}
		for _, a := range []act{addsRow, setsTimer, sendsEcho, emitsRow, callsOut, cancels} {
			if f.d.draw(5) == 0 {
				n.acts = append(n.acts, a)
			}
		}
	}
}

// drawTransaction draws one whose root is a cell.
func (f *forest) drawTransaction(cell string) *unit {
	u := f.newUnit(atomicUnit, cell)
	f.grow(u.top, oneOf(f.d, 1, 1, 2, 2, 3))
	if f.d.draw(6) == 0 { // it only reads, so it shares its holds
		u.top.any(func(n *node) bool { n.acts = nil; return false })
	}
	u.mayBeBusy = u.top.mayWaitForItself()
	return u
}

// grow draws a node, and so many levels below it.
func (f *forest) grow(n *node, levels int) {
	d := f.d
	f.drawActs(n)
	n.refuses = d.draw(12) == 0 || n.isOptional && d.draw(3) == 0
	n.hasBug = f.hasBugs && d.draw(20) == 0
	if levels == 0 {
		return
	}

	rounds := oneOf(d, 0, 1, 1)
	if n.parent == nil {
		rounds = 1 + d.draw(3)
	}
	for range rounds {
		sort, cells := allVolley, []string{f.drawReceiver(n)}
		if d.draw(3) == 0 {
			sort = oneOf(d, allVolley, allVolley, raceVolley)
			cells = append(cells, f.drawReceiver(n))
		}
		for _, x := range f.addRound(n, sort, cells...) {
			x.isOptional = d.draw(3) == 0
			if d.draw(8) == 0 {
				x.within = oneOf(d, 5*time.Millisecond, 300*time.Millisecond, 2*time.Second)
			}
			f.grow(x, levels-1)
		}
	}
	if d.draw(8) == 0 {
		last := f.addRound(n, unawaitedVolley, f.drawReceiver(n))[0]
		f.grow(last, 0)
		last.acts = slices.DeleteFunc(last.acts, func(a act) bool { return a == cancels }) // nobody would hear of it
	}
}

// drawPlain draws a command that holds its cell through a call, and may then have a step.
func (f *forest) drawPlain() *unit {
	d := f.d
	u := f.newUnit(plainUnit, f.drawCell())
	f.drawActs(u.top)
	u.slow = oneOf(d, 0, 100*time.Millisecond, time.Second, time.Second, 3*time.Second, 3*time.Second)
	if d.draw(12) == 0 {
		u.slow = slowestCall
	}

	switch cell := f.drawReceiver(u.top); d.draw(4) {
	case 0:
		u.inner = f.drawTransaction(cell)
	case 1:
		u.inner = f.newUnit(plainUnit, cell)
		f.drawActs(u.inner.top)
	default:
		return u
	}
	u.inner.files = true
	u.inner.mayBeBusy = true // a cycle may lead through the plain command
	return u
}
