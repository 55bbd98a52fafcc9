//go:build slow

package stores_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedEntitiesContinue covers all that an entity may have pending: in plain segments, in
// tables and in a journal. Each store and its backup are continued by the program that wrote them, and
// by a newer version without the setting.
func TestReleasedEntitiesContinue(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, withJournal} {
		releasetest.Script{
			Name:  "entities-" + string(s),
			Since: "v0.3.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeShop(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, release string) {
				for _, from := range []origin{fromCrash, fromBackup} {
					requests := s.requestsIn(from)
					from.resume(t, "same", dir, func(t *testing.T, store string) {
						want := newShopModel(release, requests)
						continueShop(t, dir, s.config(t, store), writer, want, from.renews(t, store))
					})
					from.resume(t, "newer", dir, func(t *testing.T, store string) {
						want := newShopModel(release, requests)
						continueShop(t, dir, inMemory.config(t, store), newer, want, from.renews(t, store))
					})
				}
			},
		}.Run(t)
	}
}

// sealedPlans are in every store and backup.
var sealedPlans = []request{
	{cart("timers"), plan{Text: "set timers", Letters: []letter{
		{cart("timers"), "overdue, to itself", dueSoon},
		{cart("timers"), "to itself", dueLate},
		{shelf("new"), "to another kind", dueLate},
	}}},
	{shelf("timers"), plan{Text: "set untagged timers", Letters: []letter{
		{cart("new"), "overdue, to another kind", dueSoon},
		{shelf("timers"), "first of one time", dueLate},
		{shelf("timers"), "second of one time", dueLate},
	}}},
	{cart("cancels"), plan{Text: "set a timer to stop", Letters: []letter{
		{cart("cancels"), "kept", dueLate},
		{cart("cancels"), "stopped after the restart", dueLate},
	}}},
	{cart("calls"), plan{Text: "call twice", Calls: []string{"card", declined}}},
	{shelf("calls"), plan{Text: "call untagged", Calls: []string{"van", hopeless}}},
	{cart("deleted"), plan{Text: "exist"}},
	{cart("deleted"), plan{
		Text:    "go with a timer and a call",
		Letters: []letter{{shelf("heir"), "from a deleted entity", dueLate}},
		Calls:   []string{"refund"},
		Delete:  true,
	}},
	{shelf("gone"), plan{Text: "leave only a reply", Delete: true}},
	{shelf("waits"), plan{Text: "exist before the remarks"}},
	{cart("calls"), plan{Text: "be refused", Refuse: true}},
}

// remarks wait in their entities for the newer program. One of the entities does not exist.
var remarks = []letter{
	{To: shelf("waits"), Text: "first remark"},
	{To: shelf("waits"), Text: "second remark"},
	{To: shelf("only waits"), Text: "third remark"},
}

// lastPlan has commands that are in flight at the crash, unless a journal has it.
var lastPlan = request{cart("sends"), plan{
	Text: "send",
	Letters: []letter{
		{To: shelf("receives"), Text: "first in flight"},
		{To: shelf("receives"), Text: "second in flight"},
		{To: cart("receives"), Text: "tagged in flight"},
		{shelf("receives"), "set last", dueLate},
	},
	Calls: []string{"last call"},
}}

// journalPlans follow the last plan in a journal. Two of them change what epochs have sealed.
var journalPlans = []request{
	{shelf("journal"), plan{Text: "set a timer and go", Delete: true, Letters: []letter{
		{cart("journal"), "from a note", dueLate},
	}}},
	{shelf("timers"), plan{Text: "stop a sealed timer", Cancel: true}},
	{cart("calls"), plan{Text: "go with sealed calls", Delete: true}},
	{shelf("journal"), plan{Text: "be refused in a note", Refuse: true}},
}

// laterPlans come after the restart. The second would stop an old timer if numbers were used again.
var laterPlans = []request{
	{cart("cancels"), plan{Text: "stop the stored timer", Cancel: true}},
	{cart("timers"), plan{Text: "set and stop a timer", Cancel: true, Letters: []letter{
		{cart("timers"), "stopped at once", time.Minute},
	}}},
}

// requestsIn returns the requests that count in a crashed store or in its backup.
func (s setting) requestsIn(from origin) []request {
	switch {
	case s != withJournal:
		return slices.Concat(sealedPlans, []request{lastPlan})
	case from == fromBackup: // it cannot be made after the crash
		return sealedPlans
	}
	return slices.Concat(sealedPlans, []request{lastPlan}, journalPlans)
}

type shopInstance = entity.Instance[shop]

func (p program) open(ctx context.Context, t *testing.T, c sheaf.Config, s *service) *shopInstance {
	t.Helper()
	in, err := sheaf.Open(ctx, c, p.app(s))
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

// crashingInFlight is a store that crashes after the first record with events in flight.
type crashingInFlight struct{ crashing }

func (c crashingInFlight) Create(ctx context.Context, key string, data []byte) error {
	err := c.crashing.Create(ctx, key, data)
	if err != nil {
		return err
	}
	_, newest, err := ledger.OpenReader(ctx, c.Objects)
	if err == nil && newest.Sent.Count > 0 {
		c.crashed.Store(true)
	}
	return nil
}

// writeShop leaves the store, its backup, and the ids of the pending calls in dir.
func writeShop(t *testing.T, dir string, s setting) {
	var crashed atomic.Bool
	store := filepath.Join(dir, "store")
	ctx := storehook.With(withRoomFor(t.Context(), -1), func(o backend.Objects) backend.Objects {
		return crashingInFlight{crashing{o, &crashed}}
	})
	outside := newService()
	in := writer.open(ctx, t, s.config(t, store), outside)
	sender, err := in.Producer(ctx, "desk")
	must(t, err)
	ask := func(requests ...request) {
		for _, r := range requests {
			_, err := r.ask(ctx, sender)
			if !r.Refuse {
				must(t, err)
			}
		}
	}

	// The calls fail a few times, and the remarks are due in vain.
	ask(sealedPlans...)
	for _, l := range remarks {
		_, err = sender.Send(ctx, fromNewerMember(t, l))
		must(t, err)
		pass(3 * time.Second)
	}
	pass(10 * time.Second)

	// The crash comes before any epoch has the last plan, or after the one that has it.
	if s == withJournal {
		backUp(t, dir)
		pass(100 * time.Millisecond)
		crashed.Store(true)
		ask(lastPlan)
		ask(journalPlans...)
	} else {
		ask(lastPlan)
	}
	pass(100 * time.Millisecond)
	ids := outside.tried()
	ids[onlyCallOf(t, in, lastPlan.to)] = lastPlan.Calls[0] // it may have had no try
	releasetest.Crash(in)
	text, err := json.MarshalIndent(ids, "", "\t")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "calls.json"), append(text, '\n'), 0o666))

	// The store must have what the script is about.
	if s == withJournal {
		wantUnsealedAnswers(t, dir)
		return
	}
	backUp(t, dir)
	if sent := verifiedStore(t, store).Sent.Count; sent != 3 {
		t.Fatalf("got %d commands in flight, want 3", sent)
	}
	if s == withTables {
		wantTables(t, writer.open(t.Context(), t, s.config(t, fromCrash.copy(t, dir)), outside))
	}
}

// fromNewerMember returns a remark as it arrives from another process: encoded.
func fromNewerMember(t *testing.T, l letter) entity.Event {
	t.Helper()
	data, err := entity.Telling(l.To.ID, remark{l.Text, []string{}}).MarshalBinary()
	must(t, err)
	var e entity.Event
	must(t, e.UnmarshalBinary(data))
	return e
}

// onlyCallOf returns the id of the one call that an entity has pending.
func onlyCallOf(t *testing.T, in *shopInstance, a address) string {
	t.Helper()
	state, _, err := in.Get(t.Context(), a.key())
	must(t, err)
	calls := work.Of(state.Pending).In(work.Calls)
	if len(calls) == 0 {
		t.Fatalf("%s has no pending call", a.key())
	}
	return calls[0].CallID()
}

// renews reports whether deadlines count anew in a store: after a restore, if its format can say so.
func (o origin) renews(t *testing.T, store string) bool {
	t.Helper()
	return o == fromBackup && verifiedStore(t, store).Identity.Format >= steer.ResumeFormat
}

// continueShop opens a store that a model describes, and runs it until nothing is pending.
func continueShop(t *testing.T, dir string, c sheaf.Config, first program, want *shopModel, renewed bool) {
	started := sinceBegin()
	ctx := t.Context()
	ids := storedCalls(t, dir, want)
	outside := newService()
	compare := func(when string, in *shopInstance) {
		t.Helper()
		want.deliver(sinceBegin())
		wantSame(t, "call ids "+when, outside.tried(), ids)
		wantSame(t, "entities "+when, entitiesOf(t, in), want.entities())
	}

	// What was in flight or overdue arrives, and each call is tried again with its id.
	in := first.open(ctx, t, c, outside)
	if first == newer {
		want.learnRemarks()
	}
	pass(time.Minute)
	compare("after the start", in)

	// Old requests get their old replies, and new ones stop timers.
	sender, err := in.Producer(ctx, "desk")
	must(t, err)
	for _, r := range want.stored {
		again := request{r.to, plan{Text: r.Text, Refuse: !r.Refuse}} // it would end differently
		want.wantReply(t, sender, again, r.Refuse)
	}
	for _, r := range laterPlans {
		want.ask(r, sinceBegin())
		want.wantReply(t, sender, r, false)
	}

	// Each call gets one result. The time to give up counts from the call, not from the restart.
	outside.up.Store(true)
	want.serve()
	passUntil(giveUpAfter - time.Second)
	compare("once the service is up", in)
	if !renewed {
		want.finish(hopeless, "gave up")
	}
	passUntil(dueLate - time.Second)
	compare("before the timers", in)
	passUntil(dueLate + time.Minute)
	compare("after the timers", in)
	if renewed {
		passUntil(started + giveUpAfter - time.Second)
		compare("before the new deadline", in)
		want.finish(hopeless, "gave up")
		pass(time.Minute)
		compare("after the new deadline", in)
	}
	if err := in.Close(ctx); first == newer {
		must(t, err)
	} else if !strings.Contains(fmt.Sprint(err), `"Shelf.remark" waits for a fix`) {
		t.Fatalf("the close: got %v, want that it names the commands that wait", err)
	}

	// The newer program takes the commands that still wait, and nothing happens twice.
	in = newer.open(ctx, t, c, outside)
	if first != newer {
		want.learnRemarks()
	}
	pass(time.Minute)
	compare("after the second start", in)
	for key, state := range scanned(t, in) {
		if state.Pending.Len() > 0 || state.Of == (shop{}) {
			t.Errorf("%s is %+v at the end, want an entity with nothing pending", key, state)
		}
	}
	must(t, in.Close(ctx))
}

// storedCalls returns the memos of the calls that the model has pending, by their recorded ids.
func storedCalls(t *testing.T, dir string, m *shopModel) map[string]string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "calls.json"))
	must(t, err)
	var recorded map[string]string
	must(t, json.Unmarshal(text, &recorded))
	ids := map[string]string{}
	for id, memo := range recorded {
		if _, pending := m.calls[memo]; pending {
			ids[id] = memo
		}
	}
	if len(ids) != len(m.calls) {
		t.Fatalf("got the call ids %v, want one for each of %v", ids, m.calls)
	}
	return ids
}

func (m *shopModel) learnRemarks() {
	for _, l := range remarks {
		m.log(l.To, l.Text)
	}
}

func (m *shopModel) wantReply(t *testing.T, p sheaf.Asked[entity.Event], r request, refused bool) {
	t.Helper()
	got, err := r.ask(t.Context(), p)
	if refused && !errors.Is(err, errRefused) {
		t.Errorf("request %q: got %q, %v; want %v", r.Text, got, err, errRefused)
	}
	if !refused && (err != nil || got != m.replies[r.Text]) {
		t.Errorf("request %q: got %q, %v; want %q", r.Text, got, err, m.replies[r.Text])
	}
}

// describe shows a state without its timer, and tells an empty list from a nil one.
func (s *Shelf) describe() string {
	return fmt.Sprintf("log %q, results %q, lists %#v and %#v", s.Log, s.Results, s.Empty, s.Unset)
}

func (m *shopModel) entities() map[string]string {
	all := map[string]string{}
	for a, s := range m.states {
		all[a.key()] = s.describe()
	}
	return all
}

// entitiesOf describes the sealed entities. A key with only timers, calls or commands is none.
func entitiesOf(t *testing.T, in *shopInstance) map[string]string {
	t.Helper()
	all := map[string]string{}
	for key, state := range scanned(t, in) {
		if state.Of.Cart != nil {
			all[key] = (*Shelf)(state.Of.Cart).describe()
		}
		if state.Of.Shelf != nil {
			all[key] += state.Of.Shelf.describe()
		}
	}
	return all
}
