//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// A command of an exchange names its node, which says what it does. Each cell has two lists that only grow, one in
// its state and one in its rows. So the final lists tell what each reader should have seen.

type (
	cellKinds struct{ Cell *Cell }

	// Cell is the state of each entity.
	Cell struct {
		Revised
		Marks   []string // the ids of nodes
		Echoes  []string // of the timers, sends and calls that have arrived here
		Timer   entity.Timer
		TimerOf string // the node that has set it
		Filed   []testimony
	}
	cellRow struct {
		Revised
		Node string
	}

	// testimony is what a node knows of itself, and of the steps below it on which it counts.
	testimony struct {
		Done      []string // the ids of these nodes, its own first
		Sights    []sight  // also of steps that were refused
		Cancelled []string // the nodes whose timers they have cancelled
	}
	// sight is what a node has seen of a list.
	sight struct {
		Node, List string
		Len        int
		Digest     uint64
	}
)

var cellRows = entity.NewCollection[Cell, entity.Seq, cellRow]("rows")

func rowsOfCell(cell string) string { return cell + "/rows" }

func sightOf(node, list string, ids []string) sight {
	return sight{node, list, len(ids), xxh3.HashString(strings.Join(ids, " "))}
}

// sightFormat is how a refusal tells what its node has seen.
const sightFormat = "%s has seen %s with %d ids %d"

// sightIn returns the sight in the error of a node; none if that has not got as far.
func sightIn(err error, n *node) []sight {
	var s sight
	text := err.Error()
	text = text[max(0, strings.Index(text, n.id+" has seen ")):]
	if _, err := fmt.Sscanf(text, sightFormat, &s.Node, &s.List, &s.Len, &s.Digest); err != nil || s.Node != n.id {
		return nil
	}
	return []sight{s}
}

func (f *testimony) add(below testimony) {
	f.Done = append(f.Done, below.Done...)
	f.Sights = append(f.Sights, below.Sights...)
	f.Cancelled = append(f.Cancelled, below.Cancelled...)
}

// The commands. Those of callers and of the source have no revision, since they are the same in each release.
type (
	transact        struct{ Node string } // a root, or its later part
	transactUnheard struct{ Node string } // a root without a caller
	linger          struct{ Node string } // a plain command
	passBy          struct{ Node string }
	launch          struct { // gives a root to its cell, with a send or a timer
		Node  string
		Delay time.Duration
	}

	partake struct { // a step
		Revised
		Node string
	}
	echo struct {
		Revised
		Text string
	}

	dawdle struct { // the slow call
		entity.Returns[struct{}]
		Node string
	}
	notify struct {
		entity.Returns[struct{}]
		Node string
	}
)

func (transact) Atomic()                           {}
func (transact) Failed(*entity.Turn, *Cell, error) {}
func (transactUnheard) Atomic()                    {}
func (passBy) Passes()                             {}

func (c transact) Answer(t *entity.Turn, s *Cell) (testimony, error) {
	r := newNodeRun(t, s, c.Node)
	found, err := r.perform(r.takeRounds)
	if next := r.unit.next; err == nil && next != nil {
		return entity.Continue(t, transact{next.top.id})
	}
	return found, err
}

func (c partake) Answer(t *entity.Turn, s *Cell) (testimony, error) {
	r := newNodeRun(t, s, c.Node)
	r.desk.checkRevision("a step", c.Revised)
	return r.perform(r.takeRounds)
}

func (c linger) Answer(t *entity.Turn, s *Cell) (testimony, error) {
	r := newNodeRun(t, s, c.Node)
	return r.perform(r.takePlainSteps)
}

func (c passBy) Answer(t *entity.Turn, s *Cell) (testimony, error) {
	r := newNodeRun(t, s, c.Node)
	if r.unit.aborts {
		t.Abort(errStopped)
	}
	return r.perform(r.takeRounds)
}

func (c transactUnheard) Apply(t *entity.Turn, s *Cell) error {
	r := newNodeRun(t, s, c.Node)
	_, err := r.perform(r.takeRounds)
	return err
}

func (c launch) Apply(t *entity.Turn, _ *Cell) error {
	switch root := entity.Use[*exchangeDesk](t).x.nodes[c.Node]; {
	case root == nil: // it only brings the first epoch
	case c.Delay > 0:
		entity.SendAfter(t, c.Delay, root.cell, transactUnheard{c.Node})
	default:
		entity.Send(t, root.cell, transactUnheard{c.Node})
	}
	return nil
}

func (c echo) Apply(t *entity.Turn, s *Cell) error {
	desk := entity.Use[*exchangeDesk](t)
	desk.checkRevision("the command of a timer or a send", c.Revised)
	desk.write(s)
	s.Echoes = append(s.Echoes, c.Text)
	return nil
}

func (c notify) Done(t *entity.Turn, s *Cell, _ struct{}, err error) {
	if err == nil {
		entity.Use[*exchangeDesk](t).write(s)
		s.Echoes = append(s.Echoes, echoOf(callsOut, c.Node))
	}
}

func echoOf(a act, node string) string { return fmt.Sprint(a, " ", node) }

// nodeRun is one run of the method of a node.
type nodeRun struct {
	*node
	t     *entity.Turn
	state *Cell
	desk  *exchangeDesk
	found testimony
}

func newNodeRun(t *entity.Turn, s *Cell, id string) *nodeRun {
	desk := entity.Use[*exchangeDesk](t)
	return &nodeRun{node: desk.x.nodes[id], t: t, state: s, desk: desk, found: testimony{Done: []string{id}}}
}

// mostTries is far more than a transaction needs, even one that gives way 32 times after a call-back.
const mostTries = 200

// countTry goes by the time, which is the same in all runs of one try.
func (r *nodeRun) countTry() {
	if now := r.t.Now().UnixMilli(); r.lastTry.Swap(now) == now {
		return
	}
	tries := int(r.tries.Add(1))
	r.desk.most("slowest command, tries", tries)
	if tries == mostTries {
		r.desk.trace.failf("a transaction begins anew for ever: %s has had %d tries", r.id, tries)
	}
}

func (r *nodeRun) perform(takeSteps func() error) (testimony, error) {
	r.countTry()
	r.read()
	r.writeOwn()
	err := takeSteps()
	if err == nil {
		r.reachOut()
	}

	if err == nil && r.hasBug && r.desk.revision.Revision == 0 {
		panic(bugOfNode)
	}
	if err == nil && r.refuses {
		err = errRefused
	}
	if err != nil {
		s := r.found.Sights[0]
		return testimony{}, fmt.Errorf(sightFormat+" : %w", s.Node, s.List, s.Len, s.Digest, err)
	}

	if r.parent == nil && r.unit.files {
		r.desk.write(r.state)
		r.state.Filed = append(r.state.Filed, r.found)
	}
	return r.found, nil
}

const bugOfNode = "the bug of a node"

func (r *nodeRun) read() {
	r.desk.checkState(r.state)
	r.see(r.cell, r.state.Marks)
	if !r.does(readsRows) && !r.does(addsRow) {
		return
	}
	var ids []string
	for _, row := range cellRows.Range(r.t, entity.Span[entity.Seq]{}) {
		r.desk.checkRevision("a row", row.Revised)
		ids = append(ids, row.Node)
	}
	r.see(rowsOfCell(r.cell), ids)
}

func (r *nodeRun) see(list string, ids []string) {
	r.desk.x.checkClean(r.id, r.unit, ids)
	r.found.Sights = append(r.found.Sights, sightOf(r.id, list, ids))
}

// writeOwn comes before the steps, since a later Cancel could be too late.
func (r *nodeRun) writeOwn() {
	s := r.state
	if r.does(cancels) && r.t.Cancel(s.Timer) {
		r.found.Cancelled = append(r.found.Cancelled, s.TimerOf)
	}
	if r.does(marks) {
		r.desk.write(s)
		s.Marks = append(s.Marks, r.id)
	}
	if r.does(addsRow) {
		entity.Append(r.t, cellRows, cellRow{r.desk.revision, r.id})
	}
	if r.does(setsTimer) {
		ring := echo{r.desk.revision, echoOf(setsTimer, r.id)}
		r.desk.write(s)
		s.Timer = entity.SendAfter(r.t, r.desk.x.timerOf(r.node), r.cell, ring)
		s.TimerOf = r.id
	}
}

// reachOut comes after the steps, which would overtake a Send.
func (r *nodeRun) reachOut() {
	if r.does(sendsEcho) {
		entity.Send(r.t, fmt.Sprint("c", len(r.id)%cellCount), echo{r.desk.revision, echoOf(sendsEcho, r.id)})
	}
	if r.does(emitsRow) {
		entity.Emit(r.t, rows, row{What: r.id})
	}
	if r.does(callsOut) {
		entity.Call(r.t, notify{Node: r.id})
	}
}

func (r *nodeRun) takeRounds() error {
	for _, v := range r.rounds {
		var steps []entity.Step[testimony]
		for _, n := range v.steps {
			step := entity.AskStep(r.t, n.cell, partake{r.desk.revision, n.id})
			if n.within > 0 {
				step = step.Within(n.within)
			}
			steps = append(steps, step)
		}
		if err := r.await(v, steps); err != nil {
			return err
		}
	}
	return nil
}

func (r *nodeRun) await(v volley, steps []entity.Step[testimony]) error {
	switch v.sort {
	case unawaitedVolley: // its refusal fails this command
		r.found.Done = append(r.found.Done, v.steps[0].id)
	case raceVolley:
		_, found, err := entity.First(steps...)
		r.found.add(found)
		if err != nil && !v.steps[0].isOptional {
			return err
		}
	case allVolley:
		for i, n := range v.steps {
			found, err := steps[i].Wait()
			r.found.add(found)
			if err == nil {
				continue
			}
			r.desk.x.checkError(n, err)
			if !n.isOptional {
				return err
			}
			r.found.Sights = append(r.found.Sights, sightIn(err, n)...)
		}
	}
	return nil
}

func (r *nodeRun) takePlainSteps() error {
	if r.unit.slow > 0 {
		if _, err := entity.CallStep(r.t, dawdle{Node: r.id}).Undo(nil).Wait(); err != nil {
			return err
		}
	}

	// The inner unit files its testimony, and its failure changes nothing here.
	switch inner := r.unit.inner; {
	case inner == nil:
	case inner.sort == atomicUnit:
		_, _ = entity.AskStep(r.t, inner.top.cell, transact{inner.top.id}).Stays().Wait()
	default:
		_, _ = entity.AskStep(r.t, inner.top.cell, partake{r.desk.revision, inner.top.id}).Stays().Wait()
	}
	return nil
}

// exchangeDesk is the program of a process of an [exchange].
type exchangeDesk struct {
	*job
	x        *exchange
	revision Revised
	restores int32 // before its start
	cells    *entity.Instance[cellKinds]
}

// write precedes each change of a state.
func (d *exchangeDesk) write(s *Cell) {
	d.checkState(s)
	s.Revised = d.revision
}

func (d *exchangeDesk) checkState(s *Cell) {
	if len(s.Marks)+len(s.Echoes)+len(s.Filed) > 0 || s.Timer != 0 {
		d.checkRevision("a state", s.Revised)
	}
}

func (d *exchangeDesk) checkRevision(what string, got Revised) {
	if got != d.revision {
		d.trace.failf("a migration was missed or repeated: %s has %+v in %s with %+v", what, got, d.p.name, d.revision)
	}
}

func (d *exchangeDesk) dawdle(ctx context.Context, _ string, c dawdle) (struct{}, error) {
	select {
	case <-time.After(d.x.nodes[c.Node].unit.slow):
	case <-d.x.siege.isLifted(c.Node):
	case <-ctx.Done():
	}
	return struct{}{}, ctx.Err()
}

func (d *exchangeDesk) notify(_ context.Context, _ string, c notify) (struct{}, error) {
	d.x.record.Lock()
	defer d.x.record.Unlock()
	d.x.notified[c.Node] = max(d.x.notified[c.Node], d.restores)
	return struct{}{}, nil
}

// open implements [program].
func (d *exchangeDesk) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	parts := []entity.Part{
		entity.Provide(d), cellRows.Part(),
		entity.Answers[transact](), entity.Answers[partake](), entity.Answers[linger](), entity.Answers[passBy](),
		entity.Applies[transactUnheard](), entity.Applies[launch](), entity.Applies[echo](),
		entity.Calls(d.dawdle, entity.CallLimits{Timeout: slowestCall + time.Second}),
		entity.Calls(d.notify, entity.CallLimits{Timeout: time.Second}),
	}
	for v := range d.revision.Revision {
		parts = append(parts, stepFrom[Cell](v), stepFrom[cellRow](v), stepFrom[partake](v), stepFrom[echo](v))
	}
	app := entity.NewApp[cellKinds](d.name, parts...)
	drawShelves(&app, d.world)
	app.Version = d.revision.Revision
	app.Errors = []error{errRefused, errStopped}
	app.Outputs = []sheaf.Outlet{rows.To(d.rows)}
	app.DeadLetter = d.x.checkLetter
	if d.cells, err = sheaf.Open(ctx, cfg, app); err != nil {
		return nil, err
	}
	return d.cells, nil
}

// begin implements [program].
func (d *exchangeDesk) begin() {
	if d.x.hasViews && d.p.id == d.members[0] {
		d.keepTrying("watch", d.watchEpochs)
	}
	if d.mirrors != nil {
		d.keepTrying("query", d.watchMirror)
	}
	if d.elastic || d.p.id == d.members[0] {
		d.keepTrying("attach", func() error {
			_, err := d.cells.Attach(d.p.ctx, exchangeSource, d.x.log)
			return err
		})
	}
}
