// Package items owns the pending list of an entity: its timers, calls and schedules, and all commands
// that wait. It has no vnode, clock or program. Package entity decides what happens, and says so with a
// move. Package pending has the bytes of an item.
//
// Each [Item] is in one [Place], and only a move of the [List] takes it to another. A move leaves the
// list sorted by the times at which the items are due. The first item is the next to run, unless the
// entity has a holder.
//
// # The picture
//
// Places are in capitals, and moves are on the arrows. A star is a command that has just arrived, and
// "runs" stands for the first item of an entity without a holder, whatever its place. A move that points
// left at a place only changes when the item is due. A fault is a panic, a time-out or an unknown
// command. The entity is the sender of its own timers. The comments of the places say what each is.
//
//	What a turn has asked for
//	    ─ Add ─▶ TIMER ─┬─ FallInLine, when it is due and an earlier timer waits ─▶ BEHIND
//	                    └─ Yield, when it is due and a command waits for a fix ─▶ NEXT
//	    ─ Add ─▶ SCHEDULE ◀─ Replan, Unblock
//	    ─ Add ─▶ CALL ─┬─ DeferOutcome, if the entity is busy ─▶ NEXT
//	                   └─ TakeCall and Park, if Done has a fault ─▶ STUCK
//
//	The line of a sender, in which no command overtakes another
//	  * ─ LineUp ─▶ BEHIND ─ End of the one before it ─▶ NEXT
//	  * ─ Defer ─▶ NEXT
//	  * or runs ─ Park, after a fault ─▶ STUCK ◀─ PutOff, Hasten
//
//	The queue, while the entity is busy
//	  * ─ Enqueue ─▶ QUEUED ─ Fold ─▶ STRETCH
//	  * ─ EnqueueAsRow ─▶ STRETCH ─ Pop, Extract ─▶ QUEUED
//	  * ─ EnqueuePasser ─▶ PASSING ─ StopPassing ─▶ QUEUED
//	      QUEUED ─ FallInLine, if its sender has a line ─▶ BEHIND
//	      QUEUED ─ runs, with a fault ─ Park ─▶ STUCK, in the line of its sender
//
//	The hold
//	  * or runs ─ Hold ─▶ HOLDER ◀─ Plan, Resume, Park      a next part or a clean-up: HoldAtOnce
//	    ─ AddStep ─▶ REQUEST or STEP CALL ─ SetStep ─▶ RESULT
//	      HOLDER ─ Take and Release ─┬─ it has ended: the steps go, and a STEP CALL becomes a CALL
//	                                 ├─ GiveWay, if it has lost a cycle ─▶ QUEUED
//	                                 └─ Park, if its saga needs it ─▶ STUCK
//
//	The waiters, for which one REVIEW is due
//	  * or runs ─ Postpone ─▶ RESTING ─┬─ Stir, and then WakeReady or WakeAll ─┬─▶ WOKEN
//	                                   └─ WakeOverdue, Expire, Wake, Doom ─────┘
//	      WOKEN ─ runs, with a fault ─ Park ─▶ STALLED ─ Doom ─▶ WOKEN
//
//	From any place
//	    ─ End, TurnAway ─▶ gone        ─ Fail, by an operator ─▶ first of all, to be refused
//
// # Two examples
//
// A queued command panics. It is parked: it leaves the queue, becomes the first of its sender's line,
// and is tried again after growing pauses. The rest of the queue runs, but that sender's later commands
// fall in line behind it, and the timers yield to it. Only if a caller or the app's dead letters hear of
// the fault does it end instead, as it would have at its arrival.
//
// An entity with waiters is deleted. Doom wakes each with a failure, so it is refused with ErrNotFound
// before any other command runs, and its method does not run again. The review goes with the last one
// that rests. [List.EndLife] removes the entity's timers to itself, while its calls still go out.
//
// # The rules
//
// An entity is busy while it has a holder, a queue, a woken waiter or a stirred review. A move that may
// make it so marks it, and [List.Tend] finds out at the end of the turn. [List.Check] has all rules.
//
// The order among items of equal time is behaviour. Each move says where it puts an item among those.
//
// All times are milliseconds since 1970.
package items
