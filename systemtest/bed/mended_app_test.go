//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// This file has the app of TestMendedBugLeavesNoTrace, and the plain program that it must agree with. A key's
// kind is the first word of its name:
//
//	chain     hashes its readings in their order, and sends some on to a window
//	window    sums up readings by their times
//	session   is a chain within window.InOrder, which ends after a pause
//	deadline  expires unless a second reading comes in time, by a timer of its own
//
// Chains and sessions refuse some readings, after they have changed their states.

const (
	windowSize  = 10 * time.Second
	sessionGap  = 7 * time.Second
	deadlineGap = 5 * time.Second
)

// reading is an event. Its number is its position in the log, and its time.
type reading struct {
	N        uint64
	Keys     []string
	Refused  bool   `cbor:",omitempty"`
	SendsTo  string `cbor:",omitempty"`
	Padding  string `cbor:",omitempty"` // fills the room for letters
	OnlyAsks bool   `cbor:",omitempty"`
}

func (e reading) time() time.Time {
	if e.OnlyAsks {
		return time.Time{}
	}
	return time.Unix(int64(e.N), 0)
}

// meter is the state of a key.
type meter struct {
	Chain   links
	Windows window.Open[tally]
	Session window.Ordered[reading, links]
	IsDue   bool
}

// links has a flat part, a map and a foreign type, each of which a refusal must leave as it was.
type links struct {
	Hash   tally
	Seen   map[uint64]bool
	Sum    *big.Int
	Spoilt time.Time // by a bug, to a year that cannot be stored
}

func (l *links) add(n uint64) {
	if l.Seen == nil {
		l.Seen, l.Sum = map[uint64]bool{}, new(big.Int)
	}
	l.Hash = tally{l.Hash.Count + 1, mix(l.Hash.Sum, n)}
	l.Seen[n] = true
	l.Sum.Add(l.Sum, new(big.Int).SetUint64(n))
}

func (l *links) String() string { return fmt.Sprint(l.Hash, len(l.Seen), l.Sum) }

func kindOfMeter(key string) string {
	kind, _, _ := strings.Cut(key, " ")
	return kind
}

// meterProgram is the program of one process. Until it is patched, it has the schedule's bug.
type meterProgram struct {
	*job
	m  *mending
	in *sheaf.Instance[string, reading, meter]
}

func (p *meterProgram) app() sheaf.App[string, reading, meter] {
	return sheaf.App[string, reading, meter]{
		Name: p.name, Version: p.settings.version, Update: p.update, Wake: p.wake, TimeOf: reading.time,
		KeysOf: func(keys []string, e reading) []string { return append(keys, e.Keys...) },
		Sends:  p.m.sends, TurnTimeout: p.m.timeout, Outputs: []sheaf.Outlet{rows.To(p.rows)},
	}
}

// strike is the bug. It comes last in a turn, which must then be taken back. The state is nil if it cannot be spoilt.
func (p *meterProgram) strike(t *sheaf.Turn, n uint64, state *links) {
	draw := mix(mix(n, uint64(len(sheaf.KeyOf[string](t)))), p.seed)
	if p.settings.patched || draw%p.m.rarity != 0 {
		return
	}
	switch how := draw / p.m.rarity % 8; {
	case how == 0 && p.m.timeout > 0:
		p.count("turns that block", 1)
		<-p.over.Done()
	case how == 1 && state != nil:
		p.count("unfit states", 1)
		state.Spoilt = time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)
	default:
		p.count("panics", 1)
		panic("the bug")
	}
}

func emitRow(t *sheaf.Turn, what string, at time.Time, sum tally) {
	rows.Emit(t, row{Key: sheaf.KeyOf[string](t), What: what, At: at.Unix(), Tally: sum})
}

func (p *meterProgram) update(t *sheaf.Turn, s *meter, e reading) error {
	if e.OnlyAsks {
		sheaf.Answer(t, s.Chain.Hash.Count)
		if !t.Existed() {
			t.Delete()
		}
		return nil
	}
	switch kindOfMeter(sheaf.KeyOf[string](t)) {
	case "chain":
		return p.link(t, &s.Chain, e)
	case "window":
		err := p.windows().Update(t, &s.Windows, e)
		p.strike(t, e.N, nil)
		return err
	case "session":
		return p.sessions().Update(t, &s.Session, e)
	}
	if s.IsDue {
		emitRow(t, "in time", t.Now(), tally{})
		t.Delete()
	} else {
		s.IsDue = true
		t.WakeAt(t.Now().Add(deadlineGap))
	}
	p.strike(t, e.N, nil)
	return nil
}

func (p *meterProgram) link(t *sheaf.Turn, l *links, e reading) error {
	l.add(e.N)
	emitRow(t, "added", t.Now(), l.Hash)
	if e.SendsTo != "" && kindOfMeter(sheaf.KeyOf[string](t)) == "chain" {
		sheaf.Send(t, reading{N: e.N, Keys: []string{e.SendsTo}})
	}
	p.strike(t, e.N, l)
	if e.Refused {
		return errRefused
	}
	return nil
}

func (p *meterProgram) wake(t *sheaf.Turn, key string, s *meter) error {
	switch kindOfMeter(key) {
	case "window":
		return p.windows().Wake(t, key, &s.Windows)
	case "session":
		return p.sessions().Wake(t, key, &s.Session)
	}
	emitRow(t, "expired", t.Now(), tally{})
	t.Delete()
	p.strike(t, uint64(t.Now().Unix()), nil)
	return nil
}

func (p *meterProgram) windows() window.Aggregate[string, reading, tally] {
	return window.Aggregate[string, reading, tally]{
		Windows: window.Tumbling(windowSize),
		Add:     func(sum *tally, e reading) { sum.merge(tally{1, mix(e.N, 1)}) },
		Close: func(t *sheaf.Turn, _ string, w window.Span, sum tally) {
			emitRow(t, "closed", w.End, sum)
			p.strike(t, uint64(w.End.Unix()), nil)
		},
	}
}

func (p *meterProgram) sessions() window.InOrder[string, reading, links] {
	return window.InOrder[string, reading, links]{
		Apply: func(t *sheaf.Turn, l *links, e reading) error {
			t.WakeAt(t.Now().Add(sessionGap))
			return p.link(t, l, e)
		},
		Woken: func(t *sheaf.Turn, _ string, l *links) error {
			emitRow(t, "ended "+l.String(), t.Now(), l.Hash)
			t.Delete()
			p.strike(t, uint64(t.Now().Unix()), nil)
			return nil
		},
	}
}

// meterReader reads the log as far as the schedule has released it.
type meterReader struct {
	p  *meterProgram
	at int
}

func (*meterProgram) Log() string { return "readings" }

func (p *meterProgram) Open(_ context.Context, at uint64) (sheaf.Reader[reading], error) {
	return &meterReader{p, int(at)}, nil
}

func (*meterReader) Close() error { return nil }

func (r *meterReader) Read(ctx context.Context, into []reading, _ []uint64) (n int, err error) {
	m := r.p.m
	m.pause(ctx, 40*time.Millisecond)
	hasMore := m.r.when(ctx.Done(), func() bool {
		n, err = m.read(into[:min(len(into), 5)], r.at, r.p.settings.patched)
		return n > 0 || err != nil
	})
	if !hasMore {
		return 0, ctx.Err()
	}
	r.at += n
	return n, err
}

// meterModel is the plain program: it has no bug, and takes one reading after the other.
type meterModel struct {
	rows     map[string][]row
	chains   map[string]*links // also the open sessions
	due      map[string]time.Time
	windows  map[string]map[int64]tally
	refusals int
}

func modelOf(log []reading) *meterModel {
	m := &meterModel{
		rows: map[string][]row{}, chains: map[string]*links{},
		due: map[string]time.Time{}, windows: map[string]map[int64]tally{},
	}
	for _, e := range log {
		for _, key := range e.Keys {
			m.apply(key, e)
		}
	}
	for key := range m.due {
		m.expire(key)
	}
	last := int64(len(log)) + int64(windowSize.Seconds())
	for key, sums := range m.windows {
		for end := range last + 1 {
			if sum, isOpen := sums[end]; isOpen {
				m.emit(key, "closed", time.Unix(end, 0), sum)
			}
		}
	}
	return m
}

func (m *meterModel) emit(key, what string, at time.Time, sum tally) {
	m.rows[key] = append(m.rows[key], row{Key: key, What: what, At: at.Unix(), Tally: sum})
}

func (m *meterModel) expire(key string) {
	if l := m.chains[key]; l != nil {
		m.emit(key, "ended "+l.String(), m.due[key], l.Hash)
	} else {
		m.emit(key, "expired", m.due[key], tally{})
	}
	delete(m.chains, key)
	delete(m.due, key)
}

func (m *meterModel) apply(key string, e reading) {
	if at, isSet := m.due[key]; isSet && !at.After(e.time()) {
		m.expire(key)
	}
	switch kind := kindOfMeter(key); {
	case kind == "window":
		m.addToWindow(key, e)
	case kind == "deadline" && m.due[key].IsZero():
		m.due[key] = e.time().Add(deadlineGap)
	case kind == "deadline":
		m.emit(key, "in time", e.time(), tally{})
		delete(m.due, key)
	case e.Refused:
		m.refusals++
	default:
		m.link(key, e)
	}
}

func (m *meterModel) link(key string, e reading) {
	if m.chains[key] == nil {
		m.chains[key] = new(links)
	}
	m.chains[key].add(e.N)
	m.emit(key, "added", e.time(), m.chains[key].Hash)
	if kindOfMeter(key) == "session" {
		m.due[key] = e.time().Add(sessionGap)
	} else if e.SendsTo != "" {
		m.addToWindow(e.SendsTo, e)
	}
}

func (m *meterModel) addToWindow(key string, e reading) {
	if m.windows[key] == nil {
		m.windows[key] = map[int64]tally{}
	}
	end := e.time().Truncate(windowSize).Add(windowSize).Unix()
	sum := m.windows[key][end]
	sum.merge(tally{1, mix(e.N, 1)})
	m.windows[key][end] = sum
}
