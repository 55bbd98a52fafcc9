package vnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/internal/tables/table"
)

// atOnce is a host whose reads have ended when Start returns.
type atOnce struct {
	cold.Host
	limits cold.Limits
}

func (h atOnce) Limits() cold.Limits              { return h.limits }
func (atOnce) Count(int, int)                     {}
func (atOnce) MayMerge(uint64, int64, int64) bool { return true }

func (atOnce) Start(_ int, job func(context.Context) error) *cold.Read {
	mustNot(job(context.Background()))
	return nil
}

func mustNot(err error) {
	if err != nil {
		panic(err)
	}
}

type modelKey struct {
	state string
	wake  Millis
}

// modelCapture is a capture as the store has it, with all keys at that moment.
type modelCapture struct {
	Taken
	epoch Epoch
	delta []byte
	table *table.Table
	keys  map[uint64]modelKey
}

// coldModel compares a slice with tables to a map, through updates, rejections, deletes, wake-ups, captures that overlap or are lost, and restarts.
type coldModel struct {
	*rand.Rand
	app         *App[uint64, uint64, string]
	host        atOnce
	slice       *Slice[uint64, string]
	chain, open []modelCapture
	epoch       Epoch
	now         Millis
	keys        map[uint64]modelKey
	sealed      map[uint64]modelKey
	evicted     bool
}

func (m *coldModel) restore() {
	m.slice, m.open, m.keys = NewSlice(m.app.Keys, m.app.State), nil, maps.Clone(m.sealed)
	var stack table.Stack
	for len(stack) < len(m.chain) && m.chain[len(stack)].table != nil {
		mustNot(m.slice.Load(nil, m.chain[len(stack)].epoch))
		stack = append(stack, m.chain[len(stack)].table)
	}
	m.slice.untyped().UseTables(cold.NewTableSet(m.host, m.IntN(64), stack, nil))
	for _, c := range m.chain[len(stack):] {
		mustNot(m.slice.Load(c.delta, c.epoch))
	}
}

// bring admits what a read finds.
func (m *coldModel) bring(read func(found func(*table.Entry) error)) {
	f := typedFinds[uint64, string]{keys: m.app.Keys, codec: m.app.State, into: m.slice}
	read(f.keep)
	f.admit()
}

func (m *coldModel) update() {
	keys, encoded := make([]uint64, m.IntN(30)), [][]byte(nil)
	for i := range keys {
		keys[i] = m.Uint64N(300)
		encoded = append(encoded, m.app.Keys.Append(nil, keys[i]))
	}
	m.bring(func(found func(*table.Entry) error) { m.slice.cold.tableSet.Find(len(keys), encoded, found) })
	for _, k := range keys {
		hash := m.app.Keys.Hash(k)
		state, existed := m.slice.Upsert(hash, k)
		was, has := m.keys[k]
		if existed != has || *state != was.state {
			panic(fmt.Sprintf("key %d is %q, want %q", k, *state, was.state))
		}
		switch what := m.IntN(10); {
		case what == 0 && !existed:
			m.slice.Forget(hash, k)
		case what < 3:
			m.slice.Delete(hash, k)
			delete(m.keys, k)
		default:
			if *state = fmt.Sprint(m.Uint32()) + strings.Repeat("x", m.IntN(2)*m.IntN(60)); what < 6 {
				was.wake = m.now + Millis(m.IntN(100))
				m.slice.SetWake(hash, k, was.wake)
			}
			m.keys[k] = modelKey{*state, was.wake}
		}
	}
}

func (m *coldModel) capture() {
	reach, aim := max(m.slice.Sizes().Base, m.epoch-Epoch(m.Uint64N(uint64(min(m.epoch, 6))+1))), cold.Changes
	if len(m.slice.chain) == 0 || m.IntN(25) == 0 {
		reach, aim = 0, cold.WantBase
	}
	m.epoch++
	delta, taken, f, err := m.slice.captureCold(nil, reach, m.epoch, aim)
	mustNot(err)
	c := modelCapture{Taken: taken, epoch: m.epoch, delta: delta, keys: maps.Clone(m.keys)}
	if f != nil {
		f.Deltas = [][]byte{delta}
		stored, head, err := f.Build(context.Background())
		mustNot(err)
		if c.Entries, c.delta = int(head.Entries), nil; stored != nil {
			c.table = table.New(head, f.Base, table.Bytes(stored))
			f.Stored(c.table)
			for at := int64(0); at < head.Blocks; { // each frame has its size in the bytes 5 to 8
				size := int64(stored[at+5]) | int64(stored[at+6])<<8
				c.delta, at = append(c.delta, stored[at+12:at+12+size]...), at+12+size
			}
		}
	}
	m.open = append(m.open, c)
}

func (m *coldModel) seal(early bool) {
	i := m.IntN(len(m.open)) * m.IntN(2)
	c := m.open[i]
	m.open, m.sealed = m.open[i+1:], c.keys
	if c.From == 0 || slices.ContainsFunc(m.chain, func(l modelCapture) bool { return l.epoch == c.From }) {
		m.chain = slices.DeleteFunc(m.chain, func(l modelCapture) bool { return l.epoch > c.From })
	}
	if c.Entries > 0 {
		m.chain = append(m.chain, c)
	}
	if m.slice.Sealed(c.Mark); early {
		m.slice.evict(m.slice.used())
	}
	m.evicted = m.evicted || m.slice.keys < len(m.keys)
}

// wake runs the wake-ups that are due, a few at a time. If it is lax, keys may leave between a sweep and their wake-ups.
func (m *coldModel) wake(lax bool) {
	m.now += Millis(m.IntN(20))
	for tableSet, more := m.slice.cold.tableSet, true; more; more = tableSet.Soonest() <= int64(m.now) {
		w := &table.Sweep{Until: int64(m.now), Most: 3}
		m.bring(func(found func(*table.Entry) error) { tableSet.Search(w, found) })
		if tableSet.Pass(w); lax && len(m.open) == 0 {
			m.slice.evict(m.slice.used())
		}
		m.slice.Wake(m.now, func(_, k uint64, at Millis, _ *string) {
			if m.keys[k].wake != at {
				panic(fmt.Sprintf("key %d wakes at %d, want %d", k, at, m.keys[k].wake))
			}
			m.keys[k] = modelKey{state: m.keys[k].state}
		})
	}
	for k, x := range m.keys {
		if x.wake != 0 && x.wake <= m.now {
			panic(fmt.Sprintf("key %d was not woken", k))
		}
	}
}

func (m *coldModel) scan() {
	above, err := m.slice.untyped().AboveFloor()
	mustNot(err)
	delta, err := m.slice.cold.tableSet.Tables().States(context.Background(), above)
	mustNot(err)
	all := NewSlice(m.app.Keys, m.app.State)
	mustNot(all.Load(delta, 1))
	if !maps.EqualFunc(maps.Collect(all.All), m.keys, func(got *string, want modelKey) bool { return *got == want.state }) {
		panic(fmt.Sprintf("a scan has %d keys, want %d with their states", all.Len(), len(m.keys)))
	}
}

// runColdModel runs one seed, in which one rule may be broken.
func runColdModel(seed uint64, broken string) error {
	m := &coldModel{
		Rand: rand.New(rand.NewPCG(seed, 1)), app: &App[uint64, uint64, string]{Keys: NewKeyOps[uint64](), State: CBOR[string]()},
		now: 1, sealed: map[uint64]modelKey{},
	}
	m.host.limits = cold.Limits{Share: 8 << 10, Plain: 1 << 20, Tuning: cold.Tuning{Block: m.IntN(2) * 150}}
	return safely(func() error {
		m.restore()
		for range 300 {
			switch op := m.IntN(100); {
			case op < 40:
				m.update()
			case op < 62 && len(m.open) < maxPending:
				m.capture()
			case op < 88 && len(m.open) > 0:
				m.seal(broken == "evict while a capture is unsealed")
			case op < 96:
				m.wake(broken == "evict a due key that has not run")
			case op < 97:
				m.restore()
			default:
				m.scan()
			}
		}
		if !m.evicted {
			return errors.New("no key has left the memory")
		}
		return nil
	})
}

func TestSliceWithTablesIsAMap(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		if err := runColdModel(seed, ""); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestSliceWithTablesNeedsItsRules(t *testing.T) {
	t.Parallel()
	for _, broken := range []string{"evict while a capture is unsealed", "evict a due key that has not run"} {
		var err error
		for seed := uint64(0); seed < 60 && err == nil; seed++ {
			err = runColdModel(seed, broken)
		}
		if err == nil {
			t.Errorf("%s: no seed goes wrong", broken)
		}
	}
}
