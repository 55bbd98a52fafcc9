//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/delta"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestMendedBugLeavesNoTrace runs a stream app without a setting for dead letters. It has a bug at some events,
// timers and records, which a later release mends. Before and after, members fail, and an operator rescales, rolls
// back and erases. In the end the states and the messages of each key must be those of a program without the bug,
// and each refusal must be a letter or counted, once (I33).
func TestMendedBugLeavesNoTrace(t *testing.T) {
	total := campaign(t, runMending)
	if total.all["schedules"] < 200 {
		return
	}
	for _, name := range []string{
		"panics", "turns that block", "unfit states", "bad records", "waiting events", "waiting timers", "letters",
		"counted letters", "stopped sources", "answers beside a line", "logs that end before the fix", "tables",
		"journal", "crash", "rescale", "rollback",
	} {
		if total.all[name] == 0 && !leftOut(name) {
			t.Errorf("no schedule had: %s", name)
		}
	}
}

// mending is a schedule of that app.
type mending struct {
	*stage
	log       []reading
	rarity    uint64 // the bug strikes one in so many turns
	badRecord uint64 // which the decoder with the bug refuses; 0 for none
	sends     bool
	timeout   time.Duration
	room      int // for waiting work in a member, in bytes; 0 for the usual

	asking     atomic.Int32 // questions that are open
	asksNoMore atomic.Bool
}

func runMending(w *world) {
	m := newMending(w)
	m.startMembers()
	m.operate(2 + w.plan.draw(3))
	if w.plan.draw(2) == 0 {
		m.endLog()
		m.r.advance()
		m.count("logs that end before the fix", 1)
	}
	m.accountForAll()

	m.tracef("FIX")
	isNewVersion := w.plan.draw(2) == 0
	m.rollOut(func(own *settings) {
		own.patched = true
		if isNewVersion {
			own.version++
		}
	})
	m.operate(w.plan.draw(3))
	m.heal()
	m.endLog()
	want := modelOf(m.log)
	m.r.awaitNoError("the sink has the rows of a run without the bug", func() error { return m.compareRows(want) })
	m.r.attend("the source has ended", func() bool { return m.ended() && m.delivered() })

	// The members close one by one, and no question gets its epoch once a static cluster lacks one.
	m.asksNoMore.Store(true)
	m.r.awaitNoError("all questions are answered", func() error {
		if n := m.asking.Load(); n > 0 {
			return fmt.Errorf("%d are open", n)
		}
		return nil
	})
	m.end()
	m.closeAll()
	m.running.Wait()
	m.visitors.Wait()
	if !m.failed() {
		m.compareStore(want)
	}
}

func newMending(w *world) *mending {
	r := &pipeline{world: w, seen: map[string]bool{}, changed: make(chan struct{})}
	members := 1 + w.plan.draw(3)
	if askedFor("three") {
		members = 3
	}
	r.first = r.newStage("meters", members)
	for _, f := range []feature{journals, tables, erasing} {
		if w.plan.draw(3) == 0 && !leftOut(f.name) || askedFor(f.name) {
			f.add(r)
			w.count(f.name, 1)
		}
	}
	m := &mending{
		stage: r.first, rarity: oneOf[uint64](w.plan, 3, 15, 60), sends: w.plan.draw(3) == 0,
		timeout: oneOf(w.plan, 0, 0, 200*time.Millisecond), room: oneOf(w.plan, 0, 0, 0, 4<<10),
	}
	m.program = func(p *process) program {
		m.mu.Lock()
		defer m.mu.Unlock()
		return &meterProgram{job: &job{stage: m.stage, p: p, settings: m.settings[p.id]}, m: m}
	}
	m.writeLog()
	m.tracef("one in %d turns fails, bad record %d, sends: %v, time-out %v, room %d",
		m.rarity, m.badRecord, m.sends, m.timeout, m.room)
	return m
}

func (m *mending) writeLog() {
	const length = 120
	padding := strings.Repeat("x", oneOf(m.plan, 0, 0, 0, 0, 0, 0, 0, 30_000))
	if padding != "" {
		m.limits.InFlight = 1 << 20 // or such an event could not travel
	}
	keyOf := func() string {
		return oneOf(m.plan, "chain ", "window ", "session ") + strings.Repeat("k", 1+m.plan.draw(3))
	}
	for n := uint64(1); n <= length; n++ {
		e := reading{N: n, Keys: slices.Compact([]string{keyOf(), keyOf()}[:1+m.plan.draw(2)])}

		// Each deadline has its own key, and about half get their second reading.
		if n%8 == 1 || n%8 == 4 && m.plan.draw(2) == 0 {
			e.Keys = append(e.Keys, fmt.Sprint("deadline ", n/8))
		}
		if m.plan.draw(5) == 0 {
			e.Refused, e.Padding = true, padding
		}
		if m.sends && m.plan.draw(2) == 0 {
			e.SendsTo = "window k"
		}
		m.log = append(m.log, e)
	}
	if m.plan.draw(4) == 0 {
		m.badRecord = uint64(20 + m.plan.draw(length-20))
	}
}

// read is a Read after a position. The caller holds the lock of the progress.
func (m *mending) read(into []reading, at int, isPatched bool) (int, error) {
	end := len(m.log) * m.r.released / 100
	if bad := int(m.badRecord); !isPatched && at < bad && bad <= end {
		if at == bad-1 {
			m.count("bad records", 1)
			return 0, &sheaf.UndecodableError{Position: m.badRecord, Err: errors.New("the decoder's bug")}
		}
		end = bad - 1
	}
	if at == len(m.log) && m.r.ending {
		return 0, io.EOF
	}
	return copy(into, m.log[at:max(at, end)]), nil
}

func (m *mending) endLog() { m.r.change(func() { m.r.released, m.r.ending = 100, true }) }

// operate lets the log grow, with faults and operations.
func (m *mending) operate(rounds int) {
	for range rounds {
		m.r.advance()
		m.r.mayErase()
		if o := oneOf(m.plan, pin, pin, rollback, rescale); m.plan.draw(2) == 0 && !m.failed() && !leftOut(o.name) {
			m.tracef("OPERATION %s", o.name)
			m.r.change(func() { m.r.released = max(m.r.released, 15) }) // an idle app has no epoch to pin
			o.do(m.stage)
			m.count(o.name, 1)
		}
	}
}

// meterInstance takes the error with which a program learns of its bug for the success that it also is.
type meterInstance struct {
	*sheaf.Instance[string, reading, meter]
}

func (in meterInstance) Close(ctx context.Context) error {
	return withoutRejections(in.Instance.Close(ctx))
}

func withoutRejections(err error) error {
	if _, isRejected := err.(*sheaf.RejectedError); isRejected { //nolint:errorlint // the parts of a join follow
		return nil
	}
	joined, isJoin := err.(interface{ Unwrap() []error })
	if isJoin && !slices.ContainsFunc(joined.Unwrap(), func(part error) bool { return withoutRejections(part) != nil }) {
		return nil
	}
	return err
}

// open implements [program].
func (p *meterProgram) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	p.in, err = sheaf.Open(storehook.WithWaitingRoom(ctx, p.m.room), cfg, p.app())
	return meterInstance{p.in}, err
}

// begin implements [program].
func (p *meterProgram) begin() {
	if p.elastic || p.p.id == p.members[0] {
		p.keepTrying("attach", func() error {
			_, err := p.in.Attach(p.p.ctx, "readings", p)
			return err
		})
	}
	p.p.work.Go(p.ask)
}

// ask asks a key now and then, which must answer whether or not its work waits.
func (p *meterProgram) ask() {
	for range 4 {
		p.pause(p.p.ctx, 2*time.Second)
		p.m.asking.Add(1)
		if p.m.asksNoMore.Load() {
			p.m.asking.Add(-1)
			return
		}
		ctx, cancel := context.WithTimeout(p.p.ctx, 5*time.Second)
		_, err := sheaf.Ask[uint64](ctx, p.in, reading{Keys: []string{"chain k"}, OnlyAsks: true})
		cancel()
		p.m.asking.Add(-1)
		st := p.in.Status()
		if _, isRefused := errors.AsType[*sheaf.RefusedError](err); isRefused && !errors.Is(err, sheaf.ErrTurnTimeout) {
			p.failf("a caller was refused: %v", err)
		}
		if err == nil && st.Kept.Keys > 0 {
			p.count("answers beside a line", 1)
		}
		if slices.ContainsFunc(st.Held, func(why string) bool { return strings.Contains(why, "wait for a fix") }) {
			p.count("stopped sources", 1)
		}
	}
}

func (m *mending) compareRows(want *meterModel) error {
	got := map[string][]row{}
	for _, r := range m.rows.values() {
		got[r.Key] = append(got[r.Key], r)
	}
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(want.rows)), slices.Sorted(maps.Keys(got))) {
		if !slices.Equal(got[key], want.rows[key]) {
			return fmt.Errorf("key %s has the rows\n%v, want\n%v", key, got[key], want.rows[key])
		}
	}
	return nil
}

// meterStore is what one epoch holds.
type meterStore struct {
	rec    *ledger.Record
	states map[string]meter
	items  []*kept.Item
}

func (m *mending) readStore() (meterStore, error) {
	s := meterStore{rec: m.inspect(lifecycle.Moment{}), states: map[string]meter{}}
	if s.rec == nil {
		return s, errors.New("the store has no record")
	}
	var all []vnode.ID
	for v := range vnode.ID(s.rec.Identity.Capacity) {
		all = append(all, v)
	}
	from := ledger.Restorer{Objects: m.place, Record: s.rec, Parallel: 1}
	return s, from.Restore(context.Background(), all, func(slice ledger.RestoredSlice) error {
		return delta.Fold(slice.Deltas, func(e vnode.Entry) (err error) {
			if e.Kept {
				x, err := kept.Read(e.Key, e.Value)
				s.items = append(s.items, x)
				return err
			}
			if !e.Receipt {
				var state meter
				err = sheaf.CBOR[meter]().Decode(e.Value, &state)
				s.states[string(e.Key)] = state
			}
			return err
		})
	})
}

// accountForAll checks the newest epoch while the bug is there. Each reading of a chain is exactly one of these:
// applied, waiting, a letter, counted, or unread.
func (m *mending) accountForAll() {
	m.awaitEpochWithRows()
	var s meterStore
	m.r.awaitNoError("the store is read", func() (err error) { s, err = m.readStore(); return err })
	if m.failed() {
		return
	}

	type turn struct {
		key string
		n   uint64
	}
	places, counted, waitingKeys := map[turn]int{}, 0, map[string]bool{}
	for _, x := range s.items {
		m.count([]string{"", "waiting events", "waiting timers", "letters", "counted letters"}[x.Sort], 1)
		places[turn{x.Key, x.Position}]++
		counted += int(x.Count)
		if x.Waits() {
			waitingKeys[x.Key] = true
		}
	}
	if got := int(s.rec.Kept.Keys); got != len(waitingKeys) {
		m.failf("the record counts %d keys that wait, and its slices have %d", got, len(waitingKeys))
	}

	cut, _ := s.rec.CutOf("readings")
	for _, e := range m.log {
		for _, key := range e.Keys {
			found, want := places[turn{key, e.N}], min(1, max(0, int(cut.At)+1-int(e.N)))
			if s.states[key].Chain.Seen[e.N] {
				found++
			}
			if found == 0 && want == 1 && e.Refused && counted > 0 && kindOfMeter(key) == "chain" {
				found++
				counted--
			}
			if found != want && kindOfMeter(key) == "chain" {
				m.failf("reading %d of %s is in %d places, and the cut is %d", e.N, key, found, cut.At)
			}
		}
	}
}

func (m *mending) awaitEpochWithRows() {
	m.r.change(func() { m.r.released = max(m.r.released, 15) })
	m.awaitEpoch()
}

// compareStore follows the close of all members.
func (m *mending) compareStore(want *meterModel) {
	s, err := m.readStore()
	if err = errors.Join(err, m.compareRows(want)); err != nil {
		m.failf("%v", err)
		return
	}
	if len(s.states) != len(want.chains) {
		m.failf("the store has the keys %q, want only chains", slices.Sorted(maps.Keys(s.states)))
	}
	for key, l := range want.chains {
		if got := s.states[key].Chain; got.String() != l.String() || !got.Spoilt.IsZero() {
			m.failf("key %s has the state %v, want %v", key, &got, l)
		}
	}
	refusals := 0
	for _, x := range s.items {
		switch x.Sort {
		case kept.Letter:
			refusals++
		case kept.Count:
			refusals += int(x.Count)
		case kept.Event, kept.Timer:
			m.failf("work of key %s still waits: %s", x.Key, x.Reason)
		}
	}
	if refusals != want.refusals {
		m.failf("the store knows of %d refusals, want %d", refusals, want.refusals)
	}
	m.verifyStore()
}
