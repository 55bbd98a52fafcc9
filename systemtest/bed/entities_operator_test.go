//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// Between its operations the operator pauses and resumes the calls of the entities, and ends what is
// stuck in them. It does not wait for its orders, so faults and operations meet them.

// operatorsFailure is the text with which it fails an item. It has that of errRefused in it.
const operatorsFailure = "the operator says that the event is refused"

// steerCalls perhaps does one of these things.
func (r *pipeline) steerCalls() {
	if r.shop == nil || r.shopIsAlone || r.failed() {
		return
	}
	callType := oneOf(r.plan, steer.AllTypes, steer.AllTypes, dispatchType, dispatchType, chargeType)
	switch r.plan.draw(8) {
	case 0:
		r.pauseCalls(callType)
	case 1:
		r.pauseCalls(callType)
		r.awaitPause()
	case 2, 3:
		r.resumeCalls(callType)
	case 4, 5:
		r.endStuck()
	case 6:
		r.awaitPause()
	}
}

// freeCalls ends all pauses, and everything that is stuck.
func (r *pipeline) freeCalls() {
	if r.shop == nil || r.failed() {
		return
	}
	if rec := newestIn(r.shop.place); rec == nil || len(rec.Steering.Pauses) > 0 {
		r.resumeCalls(steer.AllTypes)
	}
	r.attend("nothing is stuck", r.endStuck)
}

// newestIn returns the newest record of a store; nil if it cannot be read.
func newestIn(objects backend.Objects) *ledger.Record {
	_, rec, err := ledger.OpenReader(context.Background(), objects)
	if err != nil {
		return nil
	}
	return rec
}

// amend writes a record, as the commands that steer do.
func (s *stage) amend(tool string, change func(n *ledger.Record) error) {
	edit := func(n, _ *ledger.Record) error { return change(n) }
	s.awaitEpoch()
	if s.failed() {
		return
	}
	err := s.inStore(func(ctx context.Context, store *lifecycle.Store) error {
		_, err := store.Ledger.Amend(ctx, lifecycle.NewWriter(tool), store.Newest, edit)
		return err
	})
	if err != nil {
		s.failf("%s: %v", tool, err)
	}
	s.count(tool, 1)
}

func (r *pipeline) pauseCalls(callType string) {
	r.tracef("OPERATION pause the calls of %q", callType)
	r.shop.amend("pause-calls", func(n *ledger.Record) error {
		n.Steering.Pause(steer.Pause{Type: callType, Why: "sheaf pause-calls"})
		return agenda.CheckCallType(n, callType)
	})
}

func (r *pipeline) resumeCalls(callType string) {
	r.tracef("OPERATION resume the calls of %q", callType)
	r.bank.resumes.Add(1)
	defer r.bank.resumes.Add(1)
	r.shop.amend("resume-calls", func(n *ledger.Record) error {
		agenda.Resume(n, callType)
		return nil
	})
}

// awaitPause waits until a status shows each pause in the store. That process must obey from then on.
func (r *pipeline) awaitPause() {
	rec := newestIn(r.shop.place)
	for _, callType := range callTypes() {
		if rec == nil || rec.Steering.Paused(callType) == "" {
			continue
		}
		r.attend("a status shows the pause", func() bool {
			for _, p := range r.shop.opened() {
				if st := p.instance().Status(); st.Record >= rec.Seq && showsPause(&st, callType) {
					p.program.(*clerk).warden.recordPause(callType)
					return true
				}
			}
			return false
		})
	}
}

func showsPause(st *sheaf.Status, callType string) bool {
	paused := func(c api.CallStatus) bool { return c.Type == callType && c.Paused }
	told := func(p sheaf.Problem) bool {
		return strings.HasSuffix(p.Doing, callType) && strings.Contains(p.Err.Error(), "resume-calls")
	}
	return slices.ContainsFunc(st.Calls, paused) && slices.ContainsFunc(st.Problems, told)
}

// drawPause says whether a command that goes back gets the flag --pause-calls.
func (s *stage) drawPause() bool { return s == s.r.shop && s.plan.draw(2) == 0 }

// checkPaused checks that a command has paused all calls in a store. The [warden] of each process
// sees to the rest.
func (s *stage) checkPaused(objects backend.Objects) {
	if s != s.r.shop || s.failed() {
		return
	}
	s.count("pauses by going back", 1)
	rec := newestIn(objects)
	for _, callType := range callTypes() {
		if rec == nil || rec.Steering.Paused(callType) == "" {
			s.failf("the command has not paused the calls of %s", callType)
		}
	}
}

// endStuck gives an order for each stuck item of the sealed state. It reports whether all have ended.
func (r *pipeline) endStuck() (ended bool) {
	rec := newestIn(r.shop.place)
	if rec == nil || rec.Epoch == 0 {
		return false
	}
	ended = true
	for _, x := range r.bank.stuck {
		turns, items := r.lookUp(rec, x.id())
		ended = ended && turns == r.bank.want.accounts[x.id()].Turns && len(items) == 0
		ordered := slices.ContainsFunc(rec.Steering.Orders, func(o steer.Order) bool {
			return entity.ID(o.Key) == x.id()
		})
		if i := slices.IndexFunc(items, x.isStuckAt); i >= 0 && !ordered {
			r.order(&items[i], x.Fails)
		}
	}
	return ended
}

// isStuckAt reports whether an item of the shipment's account is the one that only an operator ends.
func (x Shipment) isStuckAt(item pending.Item) bool {
	if x.Fate == stuckCommand {
		return item.Fault != ""
	}
	return item.Sort() != pending.Waiting
}

// lookUp returns the turns of an account in a record, and what is pending in it; nothing if it cannot be read.
func (r *pipeline) lookUp(rec *ledger.Record, id string) (turns int, items []pending.Item) {
	key := entity.Key[Account](id)
	entry, err := lifecycle.Get(context.Background(), r.shop.place, rec, []byte(key))
	if err != nil || entry == nil {
		return 0, nil
	}
	var s entity.State[shopKinds]
	err = shopCodec.Decode(entry.Value, &s)
	if err == nil {
		items, err = scan.ItemsOf(key, entry.Value)
	}
	if err != nil || s.Of.Account == nil {
		r.failf("account %s is %+v: %v", id, s, err)
		return 0, nil
	}
	return s.Of.Account.Turns, items
}

func (r *pipeline) order(item *pending.Item, fails bool) {
	tool, failure := "drop-pending", ""
	if fails {
		tool, failure = "fail-pending", operatorsFailure
	}
	r.tracef("OPERATION %s %s of %s", tool, item.ID(), item.Key)
	r.shop.amend(tool, func(n *ledger.Record) error {
		_, err := agenda.Order(n, item, failure)
		return err
	})
}

// compareQueues returns an error while an order waits, or a coordinator still knows of a call.
func (r *pipeline) compareQueues() error {
	if rec := newestIn(r.shop.place); rec == nil || len(rec.Steering.Pauses)+len(rec.Steering.Orders) > 0 {
		return fmt.Errorf("the store of %s has a pause or an order", r.shop.name)
	}
	for _, p := range r.shop.opened() {
		for _, c := range p.instance().Status().Calls {
			if c.Paused || c.Waiting+c.Running+c.Failing != 0 {
				return fmt.Errorf("%s has the calls %+v", p.name, c)
			}
		}
	}
	return nil
}
