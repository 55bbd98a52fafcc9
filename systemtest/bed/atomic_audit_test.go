//go:build slow

package bed_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/vnode"
)

// The reasons for which a command of an exchange may fail.
const (
	byRefusal  = "failures by a refusal"
	byTimeout  = "failures by a time-out"
	byAbort    = "failures by an abort"
	byCallBack = "failures by a call-back"
	byTangle   = "failures by a tangle"
)

// explain returns the reason for the error of a node; none if its tree has no such reason.
func (x *exchange) explain(n *node, err error) string {
	hasLimit := func(y *node) bool { return y.within > 0 }
	switch {
	case errors.Is(err, entity.ErrBusy) && !n.unit.mayBeBusy && !isOverdue(err):
		return "" // even beside another reason
	case errors.Is(err, entity.ErrBusy):
		return byCallBack
	case errors.Is(err, errRefused) && n.any(func(y *node) bool { return y.refuses }):
		return byRefusal
	case errors.Is(err, entity.ErrTimeout) && (n.any(hasLimit) || n.anyAbove(hasLimit)):
		return byTimeout
	case errors.Is(err, errStopped) && x.hasAborts:
		return byAbort
	case strings.Contains(err.Error(), "which was then rolled back") && n.parent == nil && n.mayTangle():
		return byTangle
	}
	return ""
}

// isOverdue reports whether a cell has refused a command since its source is behind, as after a kill.
func isOverdue(err error) bool {
	return errors.Is(err, entity.ErrBusy) && strings.Contains(err.Error(), "is overdue")
}

// isFault reports whether the error of a request follows from the bug of one of its nodes.
func (q *request) isFault(err error) bool {
	return strings.Contains(err.Error(), bugOfNode) && q.first.top.any(func(n *node) bool { return n.hasBug })
}

// checkError checks what a method sees of its step. So no method notices a deadlock, a stall or a fault.
func (x *exchange) checkError(n *node, err error) {
	if x.explain(n, err) == "" {
		x.trace.failf("a step has an error that its tree does not explain: %s: %v", n.id, err)
	}
}

// checkFailure checks the last error of a request.
func (x *exchange) checkFailure(q *request, err error) {
	reason := x.explain(q.first.top, err)
	if next := q.first.next; reason == "" && next != nil {
		reason = x.explain(next.top, err)

		// The error of a later part keeps only the text of ErrBusy.
		if next.mayBeBusy && strings.Contains(err.Error(), "in a cycle") {
			reason = byCallBack
		}
	}
	if reason == "" {
		x.trace.failf("a command has an error that its tree does not explain: %s: %v", q.first.top.id, err)
	}
	x.count(reason, 1)
}

var rootInLetter = regexp.MustCompile(`"Node":"(u[0-9]+)"`)

// checkLetter is checkFailure for a command without a caller.
func (x *exchange) checkLetter(letter sheaf.Rejected[entity.Event]) {
	text, _ := json.Marshal(letter.Event)
	x.tracef("LETTER %s: %v", text, letter.Err)
	root := rootInLetter.FindSubmatch(text)
	if root == nil {
		x.trace.failf("%s: %s: %v", unexpectedRefusal, text, letter.Err)
		return
	}

	// Only the command of a source does not wait for a fix.
	q := x.nodes[string(root[1])].unit.request
	if q.way != byCaller && (q.way != byLog || !q.isFault(letter.Err)) {
		x.checkFailure(q, letter.Err)
	}
	x.record.Lock()
	defer x.record.Unlock()
	x.rejected[q] = true
}

// checkClean checks a list that somebody sees, within a unit or outside any.
func (x *exchange) checkClean(who string, within *unit, ids []string) {
	for _, id := range ids {
		if n := x.nodes[id]; n.unit != within && n.isDoomed() {
			x.trace.failf("a draft was seen: %s has got %s, which never commits", who, id)
		}
	}
}

// sealedExchange is the newest epoch of an exchange.
type sealedExchange struct {
	cells   map[string]*Cell
	pending []string
	drafts  int
}

var cellCodec = sheaf.CBOR[entity.State[cellKinds]]()

func (x *exchange) readSealed() *sealedExchange {
	s := &sealedExchange{cells: map[string]*Cell{}}
	rec := newestIn(x.place)
	if rec == nil {
		return s
	}
	if cut, _ := rec.CutOf(exchangeSource); cut.At < x.log.End() || rec.Sent.Count > 0 {
		s.pending = append(s.pending, "events are on their way")
	}
	err := ledger.Export(context.Background(), x.place, rec, func(_ vnode.ID, e vnode.Entry) error {
		var stored entity.State[cellKinds]
		err := cellCodec.Decode(e.Value, &stored)
		s.add(string(e.Key), &stored)
		return err
	})
	if err != nil {
		s.pending = append(s.pending, err.Error())
	}
	return s
}

func (s *sealedExchange) add(key string, stored *entity.State[cellKinds]) {
	if stored.Of.Cell != nil {
		s.cells[entity.ID(key)] = stored.Of.Cell
	}
	if stored.Pending.Len() > 0 {
		s.pending = append(s.pending, fmt.Sprint(key, " has ", stored.Pending.Len(), " items"))
	}
	for _, p := range work.List(key, stored.Pending) {
		head, _ := pending.ParseHead(p.Head)
		w := pending.ParseWait(head.Wait)
		s.pending = append(s.pending, fmt.Sprintf("%s: %s %q from %s to %s since %d, retreat %d, of %+v %s",
			key, p.Name, p.Body, p.From, p.To, p.Since, w.Retreat, pending.ParseTransaction(w.Transaction), p.Fault))
		if p.From == pending.Drafted {
			s.drafts++
		}
	}
}

// verdicts is what has become of the units, by their replies and by what they have filed.
type verdicts struct {
	found     map[*unit]testimony // of those that have committed
	sights    []sight             // of these, and of the roots that were refused
	done      []string
	cancelled []string
}

func (x *exchange) collect(sealed *sealedExchange) *verdicts {
	v := &verdicts{found: map[*unit]testimony{}}
	commit := func(f testimony) {
		u := x.nodes[f.Done[0]].unit
		if _, isKnown := v.found[u]; isKnown {
			x.failf("a command has counted twice: %s", u.top.id)
		}
		v.found[u] = f
		v.sights = append(v.sights, f.Sights...)
		v.done = append(v.done, f.Done...)
		v.cancelled = append(v.cancelled, f.Cancelled...)
		if u.sort == atomicUnit {
			x.count("transactions that commit", 1)
		}
	}
	for _, cell := range sealed.cells {
		for _, f := range cell.Filed {
			commit(f)
		}
	}

	x.record.Lock()
	defer x.record.Unlock()
	for _, q := range x.requests {
		_, hasCommitted := v.found[q.first]
		switch reply := q.reply.Load(); {
		case reply == nil && !hasCommitted && !x.rejected[q]:
			x.trace.failf("a command has neither committed nor become a dead letter: %s", q.first.top.id)
		case reply == nil:
		case reply.err != nil:
			v.sights = append(v.sights, sightIn(reply.err, q.last().top)...)
		case q.first.next != nil && !hasCommitted:
			x.trace.failf("a later part has run without its first: %s", q.first.top.id)
		default:
			commit(reply.found)
		}
	}
	x.count("cancelled timers", len(v.cancelled))
	return v
}

// doing returns the nodes that count, and have an act.
func (x *exchange) doing(v *verdicts, a act) []string {
	return slices.DeleteFunc(slices.Clone(v.done), func(id string) bool { return !x.nodes[id].does(a) })
}

// differenceOf returns an error unless a place has the same ids as it should, in any order.
func differenceOf(place string, got, want []string) error {
	got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	if slices.Equal(got, want) {
		return nil
	}
	return fmt.Errorf("a command is torn: %s has %q, want %q", place, got, want)
}

// audit follows the end of all commands.
func (x *exchange) audit(sealed *sealedExchange) {
	v := x.collect(sealed)
	lists := x.readLists(sealed)
	err := errors.Join(x.compareLists(v, lists), x.compareEchoes(v, sealed), x.compareService(v))
	if err == nil {
		err = errors.Join(x.checkOrder(v, lists), x.checkPictures(v, lists))
	}
	if err != nil {
		x.tracef("LISTS %q", lists)
		x.failf("%v", err)
	}

	x.r.awaitNoError("the sink has what has committed", func() error {
		var got []string
		for _, r := range x.rows.values() {
			got = append(got, r.What)
		}
		return differenceOf("the sink", got, x.doing(v, emitsRow))
	})
}

// readLists returns the final ones.
func (x *exchange) readLists(sealed *sealedExchange) map[string][]string {
	lists := map[string][]string{}
	for id, cell := range sealed.cells {
		lists[id] = cell.Marks
		x.throughAMember("the rows are read", func(ctx context.Context, j *job) (err error) {
			lists[rowsOfCell(id)], err = j.p.program.(*exchangeDesk).readList(ctx, rowsOfCell(id))
			return err
		})
	}
	return lists
}

func (x *exchange) compareLists(v *verdicts, lists map[string][]string) error {
	var got, want []string
	for list, ids := range lists {
		for _, id := range ids {
			got = append(got, id+" in "+list)
		}
	}
	for _, id := range v.done {
		for _, list := range x.nodes[id].lists() {
			want = append(want, id+" in "+list)
		}
	}
	return differenceOf("the whole of the lists", got, want)
}

// compareEchoes checks that each timer has either run or was cancelled, and that each send and call has arrived once.
func (x *exchange) compareEchoes(v *verdicts, sealed *sealedExchange) error {
	var got, want []string
	for _, cell := range sealed.cells {
		got = append(got, cell.Echoes...)
	}
	for _, id := range v.cancelled {
		got = append(got, echoOf(setsTimer, id))
	}
	for _, a := range []act{setsTimer, sendsEcho, callsOut} {
		for _, id := range x.doing(v, a) {
			want = append(want, echoOf(a, id))
		}
	}
	return differenceOf("the whole of the echoes", got, want)
}

func (x *exchange) compareService(v *verdicts) error {
	x.record.Lock()
	defer x.record.Unlock()
	var got []string
	want := x.doing(v, callsOut)
	for id, restores := range x.notified {
		// A restore takes no call back.
		if restores == x.returns.Load() || slices.Contains(want, id) || x.nodes[id].isDoomed() {
			got = append(got, id)
		}
	}
	return differenceOf("the service", got, want)
}
