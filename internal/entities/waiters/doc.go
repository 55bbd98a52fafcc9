// Package waiters has the rules for commands that wait for a state, and for those with several parts.
// It uses no clock and no store. Its shell is in entity/until.go, and the files that this names.
//
// A waiter is a command that entity.Turn.Until has postponed. It is stored in its entity, and holds
// nothing. One further item, the [Review], is due for all waiters of the entity.
//
//	run ─▶ [Until] ─▶ rests ─┬─ a change stirs the review, which finds it ready ─┬─▶ woken ─▶ run
//	                         └─ its deadline, a withdrawal, an order, a deletion ─┘
//
// A part is a command with which entity.Continue goes on after a commit. It begins as a holder without
// steps, so all that is true of a hold is true between two parts. If it fails, another such holder
// runs its method Failed.
//
// All times are milliseconds since 1970.
package waiters
