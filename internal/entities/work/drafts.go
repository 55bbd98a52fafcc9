package work

import (
	"iter"
	"slices"
	"strconv"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/queues"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// A draft holds its entity for one try of a transaction, from the first step that runs there until the root has
// decided (I34). Meanwhile the entity runs only further steps of that try. Drafts that have only read may share it.

// Draft is all that one try has done in an entity. None of it counts yet.
type Draft struct {
	Transaction pending.Transaction // without the fields of a step

	Number uint64 // by which an operator can name it
	Step   string // the name of the last command that has run on it
	Since  int64
	Lead   queues.Lead

	// NotBefore is the earliest time at which its root is asked to give up, or at which it tries to land again.
	NotBefore int64

	// These are set once the root has committed, if the draft could not land at once.

	IsCommitted bool
	Landing     uint64 // the id of the root's step; 0 if that waits for no answer
	Fault       string

	Layers []Layer // the oldest first; none if it has only read
}

// Layer has the changes of successive steps with one scope; see [pending.Claim].
type Layer struct {
	Scope uint64

	// These include the changes of the layers below.

	State   []byte // encoded like the entity's own, without the fields of the library; nil if it is as committed
	Deletes bool
	Added   []Item   // timers, schedules and calls
	Ended   []string // the ids of those that it cancels
	Stopped []string // the ids of the calls that it stops

	// These come on top of the layers below.

	Rows     []rows.Change
	Sends    []Item
	Messages []Message
}

// Message is an encoded one for an output.
type Message struct {
	Output string
	Bytes  []byte
}

// mostSharing bounds the drafts of one entity (I8). Further readers wait in its queue.
const mostSharing = 32

// Drafts returns those of the entity, the oldest first.
func (w *Work) Drafts() []Draft { return w.drafts }

// HasDrafts reports whether a transaction holds the entity.
func (w *Work) HasDrafts() bool { return len(w.drafts) > 0 }

// Draft returns that of a try, or nil.
func (w *Work) Draft(try pending.Try) *Draft {
	for i := range w.drafts {
		if w.drafts[i].Transaction.Try == try {
			return &w.drafts[i]
		}
	}
	return nil
}

// HasOtherDrafts reports whether another try than one holds the entity.
func (w *Work) HasOtherDrafts(try pending.Try) bool {
	return slices.ContainsFunc(w.drafts, func(x Draft) bool { return x.Transaction.Try != try })
}

// AdmitsReader reports whether one more transaction may read beside those that hold the entity.
func (w *Work) AdmitsReader() bool {
	isExclusive := func(x Draft) bool { return len(x.Layers) > 0 || !x.Transaction.Shares() }
	return !w.IsHeld() && len(w.drafts) < mostSharing && !slices.ContainsFunc(w.drafts, isExclusive)
}

// ID returns the name by which an operator knows the draft.
func (x *Draft) ID() string { return strconv.FormatUint(x.Number, 10) }

// LayersWithout returns the layers whose scopes are not among some dead ones. The draft may be nil.
func (x *Draft) LayersWithout(dead []uint64) []Layer {
	if x == nil {
		return nil
	}
	if len(dead) == 0 {
		return x.Layers
	}
	return slices.DeleteFunc(slices.Clone(x.Layers), func(l Layer) bool { return slices.Contains(dead, l.Scope) })
}

// Top returns the last of some layers; one without changes if there is none.
func Top(layers []Layer) Layer {
	if len(layers) == 0 {
		return Layer{}
	}
	return layers[len(layers)-1]
}

// AddLayer puts the changes of a step on the draft. Those of one scope are merged, so that many steps store the
// state only once.
func (x *Draft) AddLayer(next Layer) {
	last := len(x.Layers) - 1
	if last < 0 || x.Layers[last].Scope != next.Scope {
		x.Layers = append(x.Layers, next)
		return
	}
	next.Rows = append(x.Layers[last].Rows, next.Rows...)
	next.Sends = append(x.Layers[last].Sends, next.Sends...)
	next.Messages = append(x.Layers[last].Messages, next.Messages...)
	x.Layers[last] = next
}

// Items yields the timers, schedules, calls and commands that the draft would add or send.
func (x *Draft) Items() iter.Seq[*Item] {
	return func(yield func(*Item) bool) {
		for _, l := range x.Layers {
			for _, all := range [...][]Item{l.Added, l.Sends} {
				for i := range all {
					if !yield(&all[i]) {
						return
					}
				}
			}
		}
	}
}

// listed returns the draft as an item for the tools.
func (x *Draft) listed(key string) pending.Stored {
	w := pending.Wait{Sender: x.Transaction.Root, Transaction: x.Transaction.Encode()}
	if len(x.Layers) > 0 {
		w.Flags |= pending.Writes
	}
	if x.IsCommitted {
		w.Flags |= pending.Committed
	}
	head := pending.Head{Number: x.Number, Wait: w.Encode()}
	return pending.Stored{
		Name: x.Step, To: key, Since: x.Since, From: pending.Drafted, Fault: x.Fault, Head: head.Append(nil),
	}
}

// AddDraft lets a try hold the entity, and returns its draft.
func (d *Desk) AddDraft(x Draft) *Draft {
	d.own(Holder)
	d.drafts = append(d.drafts, x)
	d.wasBusy = true
	return &d.drafts[len(d.drafts)-1]
}

// EndDraft removes that of a try. After the last one, the queue is due.
func (d *Desk) EndDraft(try pending.Try, m Moment) {
	d.drafts = slices.DeleteFunc(d.drafts, func(x Draft) bool { return x.Transaction.Try == try })
	if !d.HasDrafts() && !d.IsHeld() {
		d.makeQueueDue(m)
	}
}

// Cancellable returns a copy of the timer, schedule, call or presence with an id. See [Work.Timer] for the edit.
func (w *Work) Cancellable(id string, edit func() *rows.Edit) (_ Item, found bool) {
	number, err := strconv.ParseUint(id, 10, 64)
	isCall := err != nil
	has := func(x *Item) bool { return isCall && x.call == id || !isCall && x.timer == number }
	if x := w.Find(has, Schedules, Ready, Calls, Presences); x != nil {
		return *x, true
	}
	if isCall {
		return Item{}, false
	}
	return w.Timer(number, edit)
}

// Equal reports whether two items would be stored alike.
func (x *Item) Equal(y *Item) bool { return slices.Equal(x.append(nil), y.append(nil)) }

// Transaction returns that of a holder, or of a step in its receiver.
func (x *Item) Transaction() pending.Transaction {
	return pending.ParseTransaction(x.Wait().Transaction)
}

// Joins reports whether it is the step of a transaction in its receiver.
func (x *Item) Joins() bool { return !x.IsStep() && x.Flags().Has(pending.Joins) }

// QueuedStepOf returns the first queued step of a try, or nil.
func (w *Work) QueuedStepOf(try pending.Try) *Item {
	if len(w.queue) == 0 {
		return nil
	}
	mark := try.Mark()
	return w.Find(func(x *Item) bool {
		return x.headContains(mark) && x.Joins() && !x.IsVacancy() && x.Transaction().Try == try
	}, Queue)
}

// FavourJoiner moves the queued step of a transaction that has the least weight to the front. It overtakes no command
// of its own sender, and nothing outside the queue, such as a timer.
func (d *Desk) FavourJoiner(weigh func(*Item) int64) {
	var best Ref
	var least int64
	var leastID uint64 // many are born in one millisecond, and all entities must favour the same
	other, senders := d.firstBesideQueue(), map[string]bool{}
	for i := range d.queue {
		x := &d.queue[i]
		if x.IsStretch() || earlier(other, x.Ref()) != x.Ref() {
			break
		}
		sender := x.Sender(d.key, new(x.Head()))
		if x.Joins() && !x.IsVacancy() && !senders[sender] {
			weight, id := weigh(x), x.Transaction().ID
			if !best.Exists() || weight < least || weight == least && id < leastID {
				best, least, leastID = x.Ref(), weight, id
			}
		}
		senders[sender] = true
	}
	if best.Exists() && best != d.queue[0].Ref() {
		front := d.beforeAll(d.queue[0].due.At, 1)
		d.put(d.Take(best), Queue, front)
	}
}

// firstBesideQueue returns the first item that is due in any other place.
func (w *Work) firstBesideQueue() Ref {
	first := earlier(w.timers.firstRow(Timers), w.reviewRef())
	for p := Timers; p < Review; p++ {
		if all := w.In(p); p != Queue && len(all) > 0 {
			first = earlier(first, all[0].Ref())
		}
	}
	return first
}

// A step that gives up its wait leaves a vacancy in the queue. The reservation of the next try takes that place.

// IsVacancy reports whether it is such an item.
func (x *Item) IsVacancy() bool { return x.name == pending.ReservationName && x.Head().Step == 0 }

// Vacate replaces a queued step by a vacancy for a later try.
func (d *Desk) Vacate(r Ref) {
	x := d.Take(r)
	x.name = pending.ReservationName
	x.body = nil
	x.EditHead(func(h *pending.Head) { h.Step = 0 })
	d.insert(x)
}

// FillVacancy queues a reservation in the place of its transaction, and reports whether that has one.
func (d *Desk) FillVacancy(reservation Item) bool {
	id := reservation.Transaction().ID
	vacancy := d.Find(func(x *Item) bool { return x.IsVacancy() && x.Transaction().ID == id }, Queue)
	if vacancy == nil {
		return false
	}
	was := d.Take(vacancy.Ref())
	reservation.since = was.since
	d.put(reservation, Queue, was.due)
	return true
}

// ForgetSteps removes the steps of the holder, none of which runs.
func (d *Desk) ForgetSteps() {
	clear(d.steps)
	d.steps = d.steps[:0]
}

// Return queues a former root before all else, as if it had never run. It has had so many faults before.
func (d *Desk) Return(root Item, faults uint64, fault string) Ref {
	if faults > 0 {
		root.fault = fault
		root.tries = uint32(min(faults, triesToLongestPause))
	}
	return d.put(root, Queue, d.beforeAll(AtOnce, 1))
}

// A timer is spared if a try has cancelled it, and has then freed the entity only for the sake of others. It does
// not run before its transaction has ended.

// Spare marks the timer with an id, if that is still one.
func (d *Desk) Spare(id string, by *pending.Transaction) {
	if x := d.ByID(id); x != nil && x.IsTimer() {
		x.SetWait(&pending.Wait{Transaction: by.Encode()})
	}
}

// IsSpared reports whether it is such a timer. An operator's order ends that.
func (x *Item) IsSpared() bool {
	return x.IsTimer() && len(x.head) > 0 && x.Wait().Transaction != "" && x.Head().Failure == nil
}

// Delay makes a spared timer due at a later time.
func (d *Desk) Delay(timer Ref, at int64) { d.add(d.Take(timer), Timers, at) }

// Unspare lets a spared timer run at once.
func (d *Desk) Unspare(timer *Item) {
	timer.EditHead(func(h *pending.Head) { h.Wait = "" })
	d.Hasten(timer.Ref())
}
