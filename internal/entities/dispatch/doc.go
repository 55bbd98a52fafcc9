// Package dispatch makes the calls of entities, which the coordinator schedules. It sees requests and
// results only as bytes: package entity gives it an [App] and a [Host].
//
//	notices of new calls ──▶ term ──▶ a scheduler for each type ──▶ tries ──▶ outbox ──▶ entities
//	the sealed states, once ──┘
//
// A [Dispatcher] keeps nothing that a crash could lose: each call is in its entity until its outcome is
// sealed there. It also carries out an operator's orders, and shows the commands that wait as problems.
// It runs the member's keeper of presences, and each term sweeps those of lost members; see presences.go.
// After a deploy it lets postponed commands look at their conditions again.
// An [Attempt] runs the function, and passes on its reports; it needs no term.
// Package calls has the rules for when a call is tried.
//
// With PerMember, a try hands its attempt to a member (handout.go), or takes one over from an earlier
// term (takeover.go). Package workers has the rules for that.
//
//	try ──▶ crew ──▶ courier ┄┄▶ the member's courier ──▶ worker ──▶ its outbox ──▶ entities
package dispatch
