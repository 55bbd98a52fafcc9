// Package queues decides what waits for the queue behind a command that holds its entity: the inputs
// that fill it, and with FollowSources the app's time. It uses no clock and no store. The entity
// describes its queue after each turn (entity/hold_pressure.go), and its vnode carries out the result
// (vnode/commands_queues.go).
//
// A long queue that moves is the backlog of a source in another place. So it holds back that source,
// and no timer may overtake its commands. One that stands still, as behind a dead service, must not
// stop the whole app.
//
//	              its input waits          timers wait
//	short         no                       for each command, up to a minute
//	long, moves   until half of it is left until it is empty
//	long, stands  no                       as if it were short
//	full          until half of it is left as if it were long
//
// Each command that leaves a queue lets it count as moving for 3 s more, up to a minute. So a quick queue
// outlasts a hiccup of its service, and one that needs over 3 s for each command stands.
//
// The commands that a long queue has at its peak are its backlog, with those that arrive in the next
// minute of its movement. They stop the time where it is. A later one holds it only at its own watermark.
//
// Once timers have overtaken the first command of a long queue, it too counts as short for them.
//
// None of this is stored. After a restore or an outage, a queue that timers have not overtaken yet has a
// minute to move again. [Search] keeps the time until a restored vnode has found it.
//
// All times are milliseconds since 1970.
package queues
