//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/worktest"
	"github.com/sheaf-go/sheaf/vnode"
)

// sealedFair is one epoch.
type sealedFair struct {
	record  *ledger.Record
	wallets map[string]*Wallet // by id
	items   []pending.Item
	lines   map[string]*Line // of all wallets, by name
}

type storedStall struct {
	Of      fairKinds
	Pending work.Pending
	Rows    *[]byte
}

var fairCodec = sheaf.CBOR[storedStall]()

// readSealed returns the newest epoch; nil if it cannot be read.
func (f *fair) readSealed() *sealedFair {
	rec := newestIn(f.place)
	if rec == nil || rec.Epoch == 0 {
		return nil
	}
	s := &sealedFair{record: rec, wallets: map[string]*Wallet{}, lines: map[string]*Line{}}
	err := ledger.Export(context.Background(), f.place, rec, func(_ vnode.ID, e vnode.Entry) error {
		var stored storedStall
		if err := fairCodec.Decode(e.Value, &stored); err != nil {
			return err
		}
		if w := stored.Of.Wallet; w != nil {
			s.wallets[entity.ID(string(e.Key))] = w
			for i := range w.Lines {
				s.lines[w.Lines[i].Name] = &w.Lines[i]
			}
		}
		s.items = append(s.items, worktest.Items(string(e.Key), stored.Pending, stored.Rows)...)
		return nil
	})
	if err != nil {
		f.tracef("read epoch %d: %v", rec.Epoch, err)
		return nil
	}
	return s
}

// checkQueues checks that the flood is kept in pages, and not in the state of its wallet.
func (f *fair) checkQueues() {
	if f.flooded == 0 {
		return
	}
	if sealed := f.readSealed(); sealed != nil {
		queued := len(slices.DeleteFunc(sealed.items, func(x pending.Item) bool { return x.Key != "Wallet/"+floodWallet }))
		f.most("slowest flood, items in its state", queued)
		if queued > floodMost && f.calm && !f.interfered {
			f.failf("the flooded wallet has %d items", queued)
		}
	}
}

// finish heals all faults, lets the commands end, and audits the wallets.
func (f *fair) finish() {
	f.mendAll()

	// Steps take epochs, and holders follow each other. So the patience is for each further turn.
	var sealed *sealedFair
	var waits error
	for turns, atRest := -1, false; !atRest && !f.failed(); {
		f.await("a command has ended", func() bool {
			<-time.After(lookEvery)
			if sealed = f.readSealed(); sealed == nil {
				return false
			}
			f.checkQueues()
			f.restartIfResting(sealed)
			waits = f.whyNotAtRest(sealed)
			atRest = waits == nil
			return atRest || sealed.turns() > turns
		})
		if sealed != nil {
			turns = sealed.turns()
		}
	}
	if !f.failed() {
		f.audit(sealed)
	}
	if f.failed() && sealed != nil {
		f.tracef("it waits: %v", waits)
		sealed.trace(f.world)
	}
}

func (s *sealedFair) turns() (n int) {
	for _, w := range s.wallets {
		n += len(w.Lines) + w.Heard
	}
	return n
}

func (s *sealedFair) trace(w *world) {
	for _, x := range s.items[:min(len(s.items), 100)] {
		w.tracef("PENDING %s: %s %s %s from %q to %q, at %d: %s %v %q", x.Key, x.Sort(), x.Name, x.ID(), x.Sender(), x.To,
			x.At, x.Fault, x.Head.Failure, questName.Find(x.Body))
	}
	for id, wallet := range s.wallets {
		w.tracef("WALLET %s: %.3000s", id, fmt.Sprint(wallet.Lines))
	}
}

func (f *fair) whyNotAtRest(s *sealedFair) error {
	f.books.Lock()
	defer f.books.Unlock()
	if i := slices.IndexFunc(f.quests, func(q *quest) bool { return q.way != ofSource && q.answer == nil }); i >= 0 {
		return fmt.Errorf("the caller of %s has no answer", f.quests[i].name)
	}

	// The epoch may be older than the answers, if a journal has given them.
	for _, q := range f.quests {
		if a := q.answer; a != nil && !a.unknown && a.refusal == nil && s.lines[q.root.Name] == nil {
			return fmt.Errorf("%s was answered, and has no line", q.name)
		}
	}
	cut, _ := s.record.CutOf("fair")
	switch {
	case cut.At < f.log.End():
		return errors.New("the log is not read")
	case s.record.Sent.Count > 0 || len(s.record.Steering.Orders) > 0:
		return errors.New("commands or orders are on their way")
	case slices.ContainsFunc(s.items, func(x pending.Item) bool { return strings.HasPrefix(x.Key, "Wallet/") }):
		return errors.New("items are pending")
	}
	return nil
}

func (f *fair) audit(s *sealedFair) {
	seen, placed := map[string]bool{}, map[string]bool{}
	for id, w := range s.wallets {
		for _, l := range w.Lines {
			if seen[l.Name] {
				f.failf("%q has taken effect twice, also in wallet %s", l.Name, id)
			}
			seen[l.Name] = true
			for _, coin := range l.Coins {
				if placed[coin] {
					f.failf("the coin %s is in two places", coin)
				}
				placed[coin] = true
			}
		}
	}
	f.auditCoins(s, placed)
	for _, q := range f.quests {
		f.auditQuest(s, q)
	}
	for _, ring := range f.rings {
		f.auditRing(s, ring)
	}
	if f.isTampered() {
		return
	}
	for _, name := range f.chores {
		if !seen[name] {
			f.failf("the chore %q has left no line", name)
		}
	}
	if w := s.wallets[floodWallet]; f.flooded > 0 && (w == nil || w.Heard != f.flooded) {
		f.failf("the flooded wallet is %+v, want %d drops", w, f.flooded)
	}
}

// auditCoins checks that just those coins are in a wallet which a wallet has given, or the mint has
// struck and not melted.
func (f *fair) auditCoins(s *sealedFair, placed map[string]bool) {
	f.mint.mu.Lock()
	defer f.mint.mu.Unlock()
	returns := f.returns.Load()
	var made []string
	for name := range s.lines {
		if coin, is := strings.CutPrefix(name, "gave "); is {
			made = append(made, coin)
		}
	}
	for key, c := range f.mint.coins {
		if key.returns == returns && c.struck && !c.melted {
			made = append(made, key.name)
		}
	}
	for _, coin := range made {
		if !placed[coin] && !f.isExcused(coin) {
			f.failf("the coin %s is lost", coin)
		}
	}
	for coin := range placed {
		now := f.mint.coins[coinIn{coin, returns}]
		stands := f.mint.everStood[coin] && (now == nil || !now.melted)
		if !stands && s.lines["gave "+coin] == nil {
			f.failf("the coin %s is in a wallet, and nobody has given it", coin)
		}
	}
	f.count("coins", len(placed))
}

func (f *fair) auditQuest(s *sealedFair, q *quest) {
	line, a := s.lines[q.root.Name], q.answer
	switch {
	case q.way == ofSource && line == nil && !f.isExcused(q.name):
		f.failf("%s from the log has left no line", q.name)
	case a == nil || a.unknown:
	case a.refusal != nil && line != nil:
		f.failf("%s has counted, and its caller has got %v", q.name, a.refusal)
	case a.refusal == nil && (a.Name != line.Name || a.Turn != line.Turn || !slices.Equal(a.Coins, line.Coins)):
		f.failf("the caller of %s has got %+v, and its wallet has %+v", q.name, a.haul, *line)
	}
	if a != nil && errors.Is(a.refusal, errInterrupted) || line != nil && line.Failure == errInterrupted.Error() {
		f.count("interrupted quests", 1)
	}

	// What it has staged counts just if it has.
	for _, staged := range []string{"timer of ", "melted dust of "} {
		if has := s.lines[staged+q.root.Name] != nil; has != (line != nil && q.root.Keeps) && !f.isExcused(q.name) {
			f.failf("the line %q is there: %v, and that of its command: %+v", staged+q.root.Name, has, line)
		}
	}
}

// auditRing checks that a cycle has lost one request. If the app has gone back, its gate was open
// already, and the cycle need not have closed.
func (f *fair) auditRing(s *sealedFair, ring []*quest) {
	lost := 0
	for _, q := range ring {
		if l := s.lines[q.root.Name]; l != nil && strings.Contains(l.Failure, "in a cycle") {
			lost++
		}
	}
	if lost > 1 || lost == 0 && f.returns.Load() == 0 {
		f.failf("a ring of %d has lost %d requests", len(ring), lost)
	}
}
