//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"regexp"
	"runtime"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/presences"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/vnode"
)

// sealedLounges is what the newest epoch of a [hotel] has.
type sealedLounges struct {
	logs     [][]loungeLine // of the lounges that exist
	archived [][]loungeLine
	editors  []string
	listed   []pending.Item // the presences
	pending  []string       // all other work
}

var loungeCodec = sheaf.CBOR[entity.State[loungeKinds]]()

func (h *hotel) readLounges() *sealedLounges {
	s := new(sealedLounges)
	rec := newestIn(h.place)
	if rec == nil || rec.Sent.Count > 0 {
		s.pending = append(s.pending, "events are on their way")
	}
	if rec == nil {
		return s
	}
	add := func(_ vnode.ID, e vnode.Entry) error { return s.add(string(e.Key), e.Value) }
	if err := ledger.Export(context.Background(), h.place, rec, add); err != nil {
		s.pending = append(s.pending, err.Error())
	}
	return s
}

func (s *sealedLounges) add(key string, value []byte) error {
	var stored entity.State[loungeKinds]
	if err := loungeCodec.Decode(value, &stored); err != nil {
		return err
	}
	if l := stored.Of.Lounge; l != nil {
		s.logs = append(s.logs, l.Log)
		s.archived = append(s.archived, l.Archived...)
		if l.Editor != "" {
			s.editors = append(s.editors, l.Editor)
		}
	}
	for _, item := range scan.Items(key, stored.Pending) {
		if item.Sort() == pending.Presence {
			s.listed = append(s.listed, item)
		} else {
			s.pending = append(s.pending, fmt.Sprintf("%s has the %s %s %s", key, item.Sort(), item.Name, item.Fault))
		}
	}
	return nil
}

func presenceIn(item pending.Item) string { return pending.ParseGuest(item.Head.Guest).ID }

// ids returns those of the presences, sorted.
func (s *sealedLounges) ids() (all []string) {
	for _, item := range s.listed {
		all = append(all, presenceIn(item))
	}
	slices.Sort(all)
	return all
}

// awaitNoError waits for some time until a comparison holds, and looks once a second.
func (h *hotel) awaitNoError(limit time.Duration, what string, compare func() error) {
	began := time.Now()
	for err := compare(); err != nil && !h.failed(); err = compare() {
		if time.Since(began) > limit {
			h.failf("waited %v in vain: %s: %v", limit, what, err)
		}
		<-time.After(time.Second)
	}
	h.most("slowest wait until "+what+", ms", int(time.Since(began)/time.Millisecond))
}

// awaitLists waits until the entities list the open connections, and have nothing else to do.
func (h *hotel) awaitLists(limit time.Duration) (sealed *sealedLounges) {
	h.awaitNoError(limit, "the lists equal the connections", func() error {
		if h.local != nil {
			h.flush()
		}
		sealed = h.readLounges()
		var want []string
		for _, b := range h.openTabs() {
			want = append(want, b.id())
		}
		slices.Sort(want)
		if got := sealed.ids(); !slices.Equal(got, want) || len(sealed.pending) > 0 {
			return fmt.Errorf("they have %q and %q, want %q", got, sealed.pending, want)
		}
		return nil
	})
	return sealed
}

// awaitPages waits for one repetition of the values, and for the slowest reader.
func (h *hotel) awaitPages() {
	const repetition, renewal = 5 * time.Second, 10 * time.Second
	limit := repetition + slowestRead

	// A member that has lost the hint of a change reads the list only when it renews its watch.
	if h.loss > 0 || h.hasStormed {
		limit += renewal
	}
	h.awaitNoError(limit, "each page has the newest values", h.comparePages)
}

// comparePages lets a page have a closed tab or an earlier id too, until the hotel is quiet.
func (h *hotel) comparePages() error {
	open := h.openTabs()
	for _, b := range open {
		_, page := b.screen()
		page = maps.Clone(page)
		for _, peer := range open {
			shown, _ := peer.screen()
			id := peer.id()
			if peer.lounge != b.lounge || id == "" || b.id() == "" {
				continue
			}
			if got, isThere := page[id]; isThere != (shown != nil) || isThere && got != *shown {
				return fmt.Errorf("%s sees %v as %s, want %v", b.visit.Tab, got, id, shown)
			}
			delete(page, id)
		}
		if len(page) > 0 && h.isHealed() {
			return fmt.Errorf("%s also sees %v", b.visit.Tab, page)
		}
	}
	return nil
}

// auditLogs checks the story of each presence, at a time when nothing is pending.
func (h *hotel) auditLogs(sealed *sealedLounges) {
	var present, editors []string
	joined := map[string]bool{}
	for _, log := range sealed.archived {
		h.auditLog(log, joined)
	}
	for _, log := range sealed.logs {
		for id, line := range h.auditLog(log, joined) {
			present = append(present, id)
			if line.Edits {
				editors = append(editors, id)
			}
			if slices.ContainsFunc(log, func(x loungeLine) bool { return x.What == wasKicked && x.Presence == id }) {
				h.failf("a presence has outlasted its kick: %s", id)
			}
		}
	}
	slices.Sort(present)
	if !slices.Equal(present, sealed.ids()) {
		h.failf("a Join lacks its Leave: the logs have %q, and the lists %q", present, sealed.ids())
	}
	if !slices.Equal(editors, sealed.editors) {
		h.failf("the locks belong to %q, want %q", sealed.editors, editors)
	}
}

// auditLog returns the joins of the presences that have not left, by their ids.
func (h *hotel) auditLog(log []loungeLine, joined map[string]bool) map[string]loungeLine {
	present := map[string]loungeLine{}
	for _, line := range log {
		switch id := line.Presence; {
		case line.What == hasJoined && joined[id]:
			h.failf("a presence has joined twice: %+v", line)
		case line.What == hasJoined:
			joined[id] = true
			present[id] = line
		case line.What == hasLeft && present[id].Tab != line.Tab:
			h.failf("a Leave lacks its Join: %+v", line)
		case line.What == hasLeft:
			h.auditLeave(line)
			delete(present, id)
		}
	}
	return present
}

// auditLeave checks that a presence has not left while its tab kept trying.
func (h *hotel) auditLeave(line loungeLine) {
	h.record.Lock()
	b := h.tabs[slices.IndexFunc(h.tabs, func(b *browserTab) bool { return b.visit.Tab == line.Tab })]
	isCondemned := h.condemned[line.Presence]
	h.record.Unlock()

	// The time of a turn is in whole milliseconds.
	closedAt := b.closingTime().Truncate(time.Millisecond)
	if !isCondemned && (b.isOpen() || line.At.Before(closedAt)) {
		at := line.At.UTC().Format("04:05.000")
		h.failf("a presence has left falsely: %s of %s at %s", line.Presence, line.Tab, at)
	}
}

// closeTabs ends all tabs of a quiet hotel, and checks when their presences leave.
func (h *hotel) closeTabs() {
	const commits = 3 * time.Second // time for those of one end
	began := time.Now().Truncate(time.Millisecond)
	graces := map[string]time.Duration{}
	for _, b := range h.openTabs() {
		if h.seed%4 < 2 || h.draw(2) == 0 {
			graces[b.id()] = 0
			h.users.Go(b.leave)
		} else {
			graces[b.id()] = presences.Grace
			b.vanish()
		}
	}
	h.users.Wait()
	sealed := h.awaitLists(presences.Grace + commits)
	if h.failed() {
		return
	}
	h.auditLogs(sealed)
	for _, line := range slices.Concat(sealed.logs...) {
		grace, wasOpen := graces[line.Presence]
		if took := line.At.Sub(began); wasOpen && line.What == hasLeft && (took < grace || took > grace+commits) {
			h.failf("a presence has left after %v, want %v: %s", took, grace, line.Presence)
		}
	}
}

// awaitNoRemains waits until no member has a room, nor more goroutines for presences than at the start.
func (h *hotel) awaitNoRemains(goroutines int) {
	// The connection that a resume has replaced may still be in its grace.
	h.awaitNoError(presences.Grace+swift, "nothing remains", func() error {
		for _, p := range h.opened() {
			if st := p.instance().Status().Presences; st != (api.PresenceStatus{}) {
				return fmt.Errorf("%s has %+v", p.name, st)
			}
		}
		if now := countPresenceGoroutines(); now > goroutines {
			return fmt.Errorf("%d goroutines run, and %d at the start", now, goroutines)
		}
		return nil
	})
}

var bubbleInStack = regexp.MustCompile(`synctest bubble \d+\b`)

// countPresenceGoroutines counts those of the caller's schedule that keep presences or watch their lists.
func countPresenceGoroutines() (n int) {
	stacks := make([]byte, 1<<20)
	for runtime.Stack(stacks, true) == len(stacks) {
		stacks = make([]byte, 2*len(stacks))
	}
	own := bubbleInStack.Find(stacks) // the caller comes first
	for stack := range bytes.SplitSeq(stacks, []byte("\n\n")) {
		head, _, _ := bytes.Cut(stack, []byte("\n"))
		keeps := bytes.Contains(stack, []byte("entities/presences."))
		watches := bytes.Contains(stack, []byte("entities/watchers."))
		if (keeps || watches) && bytes.Equal(bubbleInStack.Find(head), own) {
			n++
		}
	}
	return n
}
