// Package work owns what is pending in an entity: its timers, calls, schedules and presences, and all commands that
// wait. It has no vnode, clock or program. Package entity decides what happens, and says so with a move of
// a [Desk].
//
// Each [Item] lies in one [Place] of the [Work], and only a move takes it to another. Most places are
// ordered by [Due]. The least of their heads runs next, unless the entity has a holder or a draft.
//
// # The picture
//
// Places are in capitals, and moves are on the arrows. A star is a command that has just arrived, and
// "runs" stands for the first item of an entity without a holder, whatever its place. A move that points
// left at a place only changes when the item is due. A fault is a panic, a time-out or an unknown
// command. The entity is the sender of its own timers.
//
//	What a turn has asked for
//	    ─ Add ─▶ TIMERS ─┬─ FallInLine, when it is due and an earlier timer waits ─▶ BEHIND
//	                     └─ Yield, when it is due and a command waits for a fix ─▶ READY
//	    ─ Add ─▶ SCHEDULES ◀─ Replan, Unblock
//	    ─ Add ─▶ PRESENCES ◀─ Relink        ─ Disconnect ─▶ TIMERS
//	    ─ Add ─▶ CALLS ─ DeferOutcome if the entity is busy, or Park if Done has a fault ─▶ READY
//
//	The line of a sender, in which no command overtakes another
//	  * ─ LineUp ─▶ BEHIND ─ End of the one before it ─▶ READY
//	  * ─ Defer ─▶ READY
//	  * or runs ─ Park, after a fault ─▶ READY ◀─ PutOff, Hasten, EndPauses
//
//	The queue, while the entity is busy
//	  * ─ Enqueue, EnqueuePasser, EnqueueAsRow ─▶ QUEUE ◀─ Fold, Pop, Extract
//	      QUEUE ─ FallInLine, if its sender has a line ─▶ BEHIND
//
//	The hold
//	  * or runs ─ Hold ─▶ HOLDER ◀─ Plan, Park      a next part or a clean-up: HoldAtOnce
//	    ─ AddStep ─▶ STEPS ◀─ SetStep
//	      HOLDER ─ Take and Release ─┬─ it has ended: the steps go, and a running call goes to CALLS
//	                                 ├─ GiveWay, if it has lost a cycle ─▶ QUEUE
//	                                 └─ Park, if its saga needs it ─▶ READY
//
//	A transaction, in its participants; see drafts.go
//	  * or runs ─ AddDraft ─▶ DRAFTS ◀─ AddLayer        it lands or is released: EndDraft
//	      QUEUE ◀─ Vacate, FillVacancy        TIMERS ◀─ Spare, Delay, Unspare
//
//	The waiters, for which the REVIEW is due
//	  * or runs ─ Postpone ─▶ RESTING ─┬─ Stir, and then WakeReady or WakeAll ─┬─▶ WOKEN
//	                                   └─ WakeOverdue, Wake, Doom ─────────────┘
//	      WOKEN ─ runs, with a fault ─ Park ─▶ STALLED ─ Doom ─▶ WOKEN
//
//	From any place
//	    ─ End ─▶ gone        ─ Fail, by an operator ─▶ first of all, to be refused
//
// The order among items of equal time is behaviour. Each move says where it puts an item among those. The
// scenarios in entity/testdata/scenarios show the rules at work, and [Desk.Check] has the invariants.
//
// # Rows
//
// Each write of an entity includes its whole state. So TIMERS, RESTING and BEHIND are shelves, which keep
// their first items in the state and the others as rows; see shelf.go. The QUEUE has a log of its own; see
// backlog.go. No item runs or changes as a row: it is fetched first.
//
// A desk changes the state in place, but pages count only if the vnode's turn does. So no turn that has
// made a move may end with an error.
//
// codec.go has the stored form, and older.go that of earlier releases. All times are milliseconds since 1970.
package work
