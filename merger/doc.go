// Package merger is part of the engine: programs do not need this package, and use its types through package sheaf.
//
// It turns the partials of vnodes into results, and passes results and messages to sinks.
//
//	checkpointers ── partials ──▶ merger ── one result per sealed epoch ──┐
//	segments ─────── messages that updates emitted ───────────────────────┴──▶ outlet ──▶ sink
//
// Guarantees: a [Sink] receives messages only after their epoch is sealed, in order, and with the same bytes each time (I6, I13).
// [Gathered] picks the partials of exactly the sealed slices; [Actor] merges them; an [Outlet] hides the type of the messages.
package merger
