// Package workers has the rules by which all members make the calls of a type with PerMember. It has no
// goroutine and no clock: package dispatch passes the time, carries the packets, and runs the functions.
//
// The coordinator keeps the queue, the limits and the backoff. Its [Crew] only chooses a member for each
// attempt. The [Desk] of that member keeps the attempt until the entity has its outcome.
//
//	crew   Ask ─────────────────── Begin ── (Cancel) ───── (Deliver)
//	desk     └─ Running… ── Hello    ├─ Returned ── outcome to the entity ── Stored
//	                                 └─ Failed, or Refused                            Leaving
//
// A link carries these words between a crew and a desk, in order and once. It lasts as long as the term
// and the membership do. An attempt lasts longer: the desk names it on each new link, and the crew of a
// new term begins nothing until it has heard of all. So a change of the coordinator repeats none.
// Nor does a short silence of a member; see absence.go. choice.go says which member gets an attempt.
//
// Nothing here is stored. A [Packet] travels as CBOR with numbered fields, so a later release may add some.
package workers
