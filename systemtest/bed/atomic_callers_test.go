//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// request is how some units come to an [exchange].
type request struct {
	first *unit
	way   visitWay
	after time.Duration

	began atomic.Int64 // the moment before its first attempt; 0 until then
	reply atomic.Pointer[requestReply]
}

const byTimer visitWay = "timer"

type requestReply struct {
	found testimony
	err   error
	at    int64 // a moment after it has come
}

func (q *request) hasReply() bool { return q.reply.Load() != nil }

// last returns the unit that gives the reply, unless an earlier one fails.
func (q *request) last() *unit {
	if q.first.next != nil {
		return q.first.next
	}
	return q.first
}

func (x *exchange) newRequest(first *unit, way visitWay, after time.Duration) *request {
	q := &request{first: first, way: way, after: after}
	for _, u := range []*unit{first, first.inner, first.next} {
		if u != nil {
			u.request = q
		}
	}
	x.tracef("REQUEST by %s after %v: %v", way, after, first)
	return q
}

func (x *exchange) drawRequest() *request {
	d := x.plan
	after := time.Duration(oneOf(d, 0, 0, d.draw(50), d.draw(1500))) * time.Millisecond
	switch n := d.draw(12); {
	case n < 3:
		return x.newRequest(x.drawPlain(), byCaller, after/2)
	case n == 3:
		u := x.newUnit(passerUnit, x.drawCell())
		u.aborts = d.draw(2) == 0
		x.hasAborts = x.hasAborts || u.aborts
		return x.newRequest(u, byCaller, time.Duration(d.draw(1500))*time.Millisecond)
	}

	// A root that is no other's participant gets further before it has to wait.
	u := x.drawTransaction(oneOf(d, x.drawCell(), fmt.Sprint("root", len(x.units))))
	way := oneOf(d, byCaller, byCaller, byCaller, byCaller, byCaller, byLog, bySender, byTimer)
	if way == byCaller && d.draw(6) == 0 {
		u.next = x.drawTransaction(u.top.cell)
	}
	u.files = way != byCaller || u.next != nil
	return x.newRequest(u, way, after)
}

// startCallers gives some requests. A caller repeats its key after a restore, and the source has its events only once.
func (x *exchange) startCallers(requests []*request) {
	if x.calling == nil || x.calling.Err() != nil {
		x.calling, x.hangUp = context.WithCancel(x.over)
	}
	ctx := x.calling
	for _, q := range requests {
		if q.way != byCaller {
			x.post(q)
			continue
		}
		q.reply.Store(nil)
		x.callers.Go(func() {
			select {
			case <-time.After(q.after):
			case <-ctx.Done():
			}
			q.began.CompareAndSwap(0, x.moments.Add(1))
			x.keepAsking(ctx, func(ctx context.Context, d *exchangeDesk) bool { return x.ask(ctx, d, q) })
		})
	}
}

func (x *exchange) post(q *request) {
	if !q.began.CompareAndSwap(0, x.moments.Add(1)) {
		return
	}
	switch root := q.first.top; q.way {
	case bySender:
		x.log.add(entity.Telling("sender of "+root.id, launch{Node: root.id}))
	case byTimer:
		x.log.add(entity.Telling(root.cell, launch{root.id, q.after + time.Millisecond}))
	default:
		x.log.add(entity.Telling(root.cell, transactUnheard{root.id}))
	}
}

func (x *exchange) dismissCallers() {
	x.hangUp()
	x.callers.Wait()
}

func (x *exchange) openRequests() (open []string) {
	for _, q := range x.requests {
		if q.way == byCaller && !q.hasReply() {
			open = append(open, q.first.top.id)
		}
	}
	return open
}

// keepAsking tries any member until a function is content.
func (x *exchange) keepAsking(ctx context.Context, try func(context.Context, *exchangeDesk) bool) {
	for ; ctx.Err() == nil; x.pause(ctx, time.Second) {
		if all := x.opened(); len(all) > 0 {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			isContent := try(ctx, oneOf(x.chance, all...).program.(*exchangeDesk))
			cancel()
			if isContent {
				return
			}
		}
	}
}

// ask reports whether the request has got its last reply.
func (x *exchange) ask(ctx context.Context, d *exchangeDesk, q *request) bool {
	top := q.first.top
	once := sheaf.Once{ID: top.id, Keep: 1000 * time.Hour}
	var reply requestReply
	switch q.first.sort {
	case atomicUnit:
		reply.found, reply.err = entity.AskOnce(ctx, d.cells, once, top.cell, transact{top.id})
	case plainUnit:
		reply.found, reply.err = entity.AskOnce(ctx, d.cells, once, top.cell, linger{top.id})
	case passerUnit:
		reply.found, reply.err = entity.AskOnce(ctx, d.cells, once, top.cell, passBy{top.id})
	}
	reply.at = x.moments.Add(1)
	x.tracef("REPLY to %s: %v %v", top.id, reply.found.Done, reply.err)
	if reply.err != nil && !x.isFinal(q, reply.err) {
		return false
	}

	for _, list := range x.listsOf(reply.found.Done) {
		x.glance(ctx, list, reply.found.Done)
	}
	if reply.err != nil {
		x.glance(ctx, x.drawGlance(), nil)
	}
	q.reply.Store(&reply)
	return true
}

func (x *exchange) drawGlance() string { return fmt.Sprint("c", x.draw(cellCount)) }

// isFinal reports whether a caller takes an error for the outcome of its request.
func (x *exchange) isFinal(q *request, err error) bool {
	switch {
	case q.isFault(err):
		x.count("faults of callers", 1)
		return false // it tries again until the fix has come
	case isOverdue(err), !errors.As(err, new(*sheaf.RefusedError)):
		return false
	case errors.Is(err, sheaf.ErrMayCount) && !errors.Is(err, entity.ErrBusy):
		return false
	}
	x.checkFailure(q, err)
	return true
}

// listsOf returns those to which some nodes append.
func (x *exchange) listsOf(nodes []string) (lists []string) {
	for _, id := range nodes {
		lists = append(lists, x.nodes[id].lists()...)
	}
	slices.Sort(lists)
	return slices.Compact(lists)
}

func (n *node) lists() (all []string) {
	if n.does(marks) {
		all = append(all, n.cell)
	}
	if n.does(addsRow) {
		all = append(all, rowsOfCell(n.cell))
	}
	return all
}

// glance reads a list through any member, outside a command. It must show what some nodes have appended.
func (x *exchange) glance(ctx context.Context, list string, done []string) {
	all := x.opened()
	if len(all) == 0 {
		return
	}
	ids, err := oneOf(x.chance, all...).program.(*exchangeDesk).readList(ctx, list)
	if err != nil {
		return
	}
	x.checkClean("a reader", nil, ids)
	for _, id := range done {
		if slices.Contains(x.nodes[id].lists(), list) && !slices.Contains(ids, id) {
			x.failf("a reply has come before its effects: %s lacks %s, and has %q", list, id, ids)
		}
	}

	x.record.Lock()
	defer x.record.Unlock()
	x.glances = append(x.glances, sightOf("a reader", list, ids))
}

func (d *exchangeDesk) readList(ctx context.Context, list string) (ids []string, _ error) {
	cell, isOfRows := strings.CutSuffix(list, rowsOfCell(""))
	if !isOfRows {
		s, err := entity.Get[Cell](ctx, d.cells, cell)
		if errors.Is(err, entity.ErrNotFound) {
			return nil, nil
		}
		return s.Marks, err
	}
	for row, err := range entity.Read(ctx, d.cells, cellRows, cell, entity.Span[entity.Seq]{}) {
		if err != nil {
			return nil, err
		}
		d.checkRevision("a row of a reader", row.Value.Revised)
		ids = append(ids, row.Value.Node)
	}
	return ids, nil
}
