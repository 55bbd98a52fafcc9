package entity

import (
	"cmp"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// conclude ends each turn that is not rejected, after its last move. The vnode knows only one wake-up for the key.
// conclude sets that, or deletes the key, or tells the vnode that it need not be written.
func (v *visit) conclude() {
	if v.isUnchanged && !v.remembered && !v.work.HasMovedRows() {
		v.reportDamage() // an order or a withdrawal may have missed its item
		v.host.Unchanged()
		if !v.turn.Existed() {
			v.turn.Delete() // the vnode has inserted it only for this turn, as for a late outcome
		}
		return
	}
	s := v.state
	v.tellHosts()
	wakeAt := v.endWork()

	// Only a state that uses the library's newer fields names their format. Pending work with
	// format 0 would be taken for an older list, and converted; see older.go.
	s.Format = 0
	if wakeAt != 0 || s.Life != 0 {
		s.Format = codec.NewestFormat
	}

	// The first command of an entity may get lines for its steps before the entity stands.
	stands := v.hasValue || (wakeAt == 0 || s.History != nil) && v.stands()
	if s.History != nil {
		if expiry := v.expireHistory(stands || v.work.HasCommands() && !v.hasEndedCommand); expiry != 0 {
			wakeAt = min(expiry, cmp.Or(wakeAt, expiry))
		}
	}

	// The key is deleted only once nothing is pending, so a deleted entity's calls, and its timers to
	// others, still go out.
	switch {
	case wakeAt != 0:
		v.turn.WakeAt(time.UnixMilli(wakeAt))
	case !stands:
		v.turn.Delete()
	case v.hadWakeup:
		v.turn.WakeAt(time.Time{}) // cancels it
	}
}

// endWork returns when the entity needs its next turn for what is pending; 0 if nothing is.
func (v *visit) endWork() (wakeAt int64) {
	if !v.state.Pending.IsZero() {
		v.work.EndTurn(v.shelfSize(), v.due())
	}
	switch {
	case v.work.WasBusy():
		wakeAt = v.tendBusy()
	case !v.work.IsEmpty():
		wakeAt = v.work.FirstDue()
	}

	if !v.reportDamage() && !v.isStalled {
		return wakeAt
	}

	// Nothing may overtake damaged rows, but the other entities go on.
	again := v.due() + pending.LongestPause.Milliseconds()
	if v.isStalled {
		return again
	}
	return min(wakeAt, again)
}

// reportDamage tells the coordinator if the turn could not read some rows, and returns whether that was so.
func (v *visit) reportDamage() bool {
	damage := v.work.Damage()
	if damage != nil {
		v.tell(notice{Name: pending.StretchName, From: work.TreeName, Since: v.due(), Waits: pending.ReasonOf(damage)})
	}
	return damage != nil
}

// shelfSize returns how many items each shelf of the entity keeps in its state; 0 for all.
func (v *visit) shelfSize() int {
	size := v.host.Settings().ShelfSize
	if v.work.Len() < 2*size && v.work.Rows(work.Timers) == 0 {
		return 0 // nothing would move
	}
	isSaga := v.list.bundles[kindIn(v.key)] != nil // its rules look through its timers and its lines
	if isSaga || !v.mayHaveRows() {
		return 0
	}
	return size
}
