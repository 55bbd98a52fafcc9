package local

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/queues"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// The names of the problems.
const (
	runWaiting  = "run the work that waits for a fix"
	keepLetters = "keep dead letters"
)

// smallShare is the part of the room below which an input is not what has filled that.
const smallShare = 64

// largeShare is the part of the room from which senders have few events in flight. All of those would pass the bound.
const largeShare = 8

// Kept sums up what the vnodes of this instance keep (I33). It shows that as problems, and stops the inputs that
// have filled the room for waiting work.
type Kept struct {
	problems *Problems
	log      *zap.Logger
	newest   *Newest
	queues   *FullQueues
	states   *States
	room     int64 // for waiting work, in bytes

	mu      sync.Mutex // guards the fields below
	byVnode map[vnode.ID]kept.Summary
	crashed map[vnode.ID]bool // their update has panicked, and they have yet to start again
	sum     api.KeptStatus
	bytes   map[string]int   // of waiting work, by origin
	retries int              // vnodes that have yet to try their work
	failed  int              // events and timers that wait in the others
	stopped []queues.Waiting // by origin
}

// Set replaces what a vnode keeps, and reports whether other inputs are stopped now. An activation that ends does
// not call it, so a restart neither ends the problem nor lets an input go on.
func (k *Kept) Set(v vnode.ID, s kept.Summary) (stopsOthers bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before, hadFailed := k.sum, k.failed > 0
	k.replace(v, s)

	// The figures and examples of a problem that lasts are left to the next look.
	waitsAnew := (before.Waiting == 0) != (k.sum.Waiting == 0) || hadFailed != (k.failed > 0)
	if waitsAnew || hasLetters(before) != hasLetters(k.sum) {
		k.report()
	}
	if before.Counted == 0 && k.sum.Counted > 0 {
		k.log.Warn("some dead letters are lost, and only counted: see sheaf pending")
	}
	return k.stopInputs()
}

// Crashed stops all inputs until a vnode whose update has panicked runs again, and reports what Set does. The vnode
// drops its batches meanwhile, so sources would race ahead, and then owe it more than the room can hold.
func (k *Kept) Crashed(v vnode.ID) (stopsOthers bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.crashed[v] = true
	return k.stopInputs()
}

func hasLetters(s api.KeptStatus) bool { return s.Letters > 0 || s.Counted > 0 }

func (k *Kept) replace(v vnode.ID, s kept.Summary) {
	delete(k.crashed, v)
	k.add(k.byVnode[v], -1)
	k.add(s, +1)
	k.byVnode[v] = s
	if len(s.Bytes) == 0 && s.Letters == 0 && s.Counted == 0 {
		delete(k.byVnode, v)
	}
}

func (k *Kept) add(s kept.Summary, sign int) {
	if s.Retries {
		k.retries += sign
	} else {
		k.failed += sign * s.Waiting
	}
	k.sum.Keys += sign * s.Keys
	k.sum.Waiting += sign * s.Waiting
	k.sum.Letters += sign * s.Letters
	k.sum.Counted += int64(sign) * int64(s.Counted)
	for origin, n := range s.Bytes {
		k.sum.Bytes += int64(sign * n)
		k.bytes[origin] += sign * n
		if k.bytes[origin] == 0 {
			delete(k.bytes, origin)
		}
	}
}

// stopInputs spares an input with little waiting work, unless very many such have filled the room twice.
func (k *Kept) stopInputs() (hasChanged bool) {
	k.states.manyWait.Store(k.sum.Bytes >= k.room/largeShare)

	// While a fix may still make room, the inputs only wait, and a job does not end.
	why := WaitingWork
	if k.retries > 0 {
		why = retriedWork
	}
	var stopped []queues.Waiting
	if k.sum.Bytes >= k.room {
		for origin, n := range k.bytes {
			isInput := origin != "" // or else timers, of which a key has only one
			if isInput && (int64(n) >= k.room/smallShare || k.sum.Bytes >= 2*k.room) {
				stopped = append(stopped, queues.Waiting{Key: why, Origin: origin})
			}
		}
		slices.SortFunc(stopped, func(x, y queues.Waiting) int { return cmp.Compare(x.Origin, y.Origin) })
	}
	if len(k.crashed) > 0 {
		stopped = append(stopped, queues.Waiting{Key: crashedVnode, Origin: layout.Sent})
	}
	if slices.Equal(stopped, k.stopped) {
		return false
	}
	k.stopped = stopped
	k.queues.setStopped(stopped)
	return true
}

// look forgets the vnodes that have moved away, and brings the problems up to date.
func (k *Kept) look() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.byVnode) == 0 && len(k.crashed) == 0 {
		return
	}
	owned := k.newest.Load().Owned
	maps.DeleteFunc(k.crashed, func(v vnode.ID, _ bool) bool { return !slices.Contains(owned, v) })
	for v := range k.byVnode {
		if !slices.Contains(owned, v) {
			k.replace(v, kept.Summary{})
		}
	}
	k.stopInputs()
	k.report()
}

func (k *Kept) report() {
	// The start that brings the fix must not warn of the bug, so work counts only once this run has tried it.
	if k.sum.Waiting == 0 {
		k.problems.Fine(runWaiting)
	} else if k.failed > 0 {
		// The vnodes report one by one, so the first figures are too low for a log.
		if k.problems.Report(api.ProblemKept, runWaiting, k.whyWaiting()) {
			k.log.Warn("work waits for a fix: see sheaf pending", zap.String("example", k.example(failedOf)))
		}
		k.problems.ExpectRepair()
	}

	if !hasLetters(k.sum) {
		k.problems.Forget(keepLetters)
		return
	}
	text := fmt.Sprintf("dead letters in the store: %d", k.sum.Letters)
	if k.sum.Counted > 0 {
		text += fmt.Sprintf("; lost beyond its bounds or by erasing, and only counted: %d", k.sum.Counted)
	}
	example := k.example(refusedOf)
	if k.problems.Report(api.ProblemLetters, keepLetters, withExample(text, example)) {
		k.log.Warn("the store has dead letters: see sheaf pending", zap.String("example", example))
	}
}

func failedOf(s *kept.Summary) *kept.Item  { return &s.Failed }
func refusedOf(s *kept.Summary) *kept.Item { return &s.Refused }

func withExample(text, example string) error {
	if example == "" {
		return errors.New(text)
	}
	return errors.New(text + "; " + example)
}

// Waiting returns why work waits here; nil if none does.
func (k *Kept) Waiting() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.whyWaiting()
}

func (k *Kept) whyWaiting() error {
	if k.sum.Waiting == 0 {
		return nil
	}
	text := fmt.Sprintf("events and timers that wait for a fix: %d; their keys: %d", k.sum.Waiting, k.sum.Keys)
	return withExample(text, k.example(failedOf))
}

// example describes an item of the lowest vnode that has one. Package mask hides what follows "was rejected".
func (k *Kept) example(of func(*kept.Summary) *kept.Item) string {
	for _, v := range slices.Sorted(maps.Keys(k.byVnode)) {
		x := of(new(k.byVnode[v]))
		if x.Sort == 0 {
			continue
		}
		what := cmp.Or(x.Origin, "a timer")
		if x.Origin != "" {
			what = fmt.Sprintf("event %d of %s", x.Position, x.Origin)
		}
		if x.Type != "" {
			what = fmt.Sprintf("the command %s, %s,", x.Type, what)
		}
		if x.HasKey {
			what += fmt.Sprintf(" for key %.200q", display.Key(k.newest.Load().Rec.Identity.KeyCodec, []byte(x.Key)))
		}
		return fmt.Sprintf("%s was rejected: %s", what, x.Reason)
	}
	return ""
}

// Describe adds the figures to a status.
func (k *Kept) Describe(st *api.Status) {
	k.mu.Lock()
	defer k.mu.Unlock()
	st.Kept = k.sum
}
