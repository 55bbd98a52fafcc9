// Command sheaf shows, backs up and repairs the store of any program that uses the Sheaf library.
// It needs none of the program's types. "sheaf help" lists the commands, and says which of them may
// run while the program runs.
//
// The flag --state names the directory or URL of the store, or --config the configuration file of
// its program. URLs of cloud stores need a build with -tags cloud. Each command prints its flags
// with -h. The exit code is 0 for success, 1 for a failure, 2 for a wrong command line, and 3 if
// sheaf status finds a status warning (a problem).
//
// A second URL, as with --to, is on the same server as the store if it has the same scheme and no
// parameters. For another server, region or credentials, pass a file with --to-config, or with the
// command's matching flag.
//
// Names with control characters are printed in quotes, with Go's escapes. In JSON, each byte that
// is not valid UTF-8 is printed as U+FFFD and two hex digits.
//
// The commands rollback, rescale, import, upgrade and diff sort the keys through a temporary file.
// They need room in TMPDIR for all those states without compression, and a few times as much memory
// as the largest vnode.
//
// # The write-ahead log
//
// While a program with a write-ahead log (journal) runs, backup, fork, pin, export, sql, get and
// diff wait for the epoch that commits every acknowledged event. Inspect counts the entries, and
// verify does not notice damaged writes among them.
//
// After a crash that has left entries:
//   - Backup, fork, pin, export, sql, get and diff need a start of the program, or the name of an epoch
//     or a savepoint.
//   - Rescale needs a start of the program.
//   - Rollback drops the entries, and says so.
//   - Adopt and the repairs keep them.
//   - Inspect counts them or names the damage, and verify checks them.
//
// # Pending items
//
// In the output of pending, the age of a call counts from when the entity made it, and that of a
// timer from when it is due. A schedule counts from its next run, or from when it became blocked.
// An item of the sort waiting is a command, or a method Refused or Done, that waits for a retry. It
// is shown with its error, and counts from when it began to wait.
//
// A call is shown with the last stored values of its attempts, next attempt and error, so the
// status may be more recent. If it has a "call id", that is the idempotency key which the other
// service sees, and --id accepts it too.
//
// Fail-pending and drop-pending write an admin request (an order) into the store, where at most
// 1,024 can wait. The program carries each out once, and ignores it if the item has ended. Commands
// that waited for the item then continue. A stopped program carries the request out at its next
// start, and makes no further attempt of the call. But a timer or a command that is due at that
// start may run first.
//
// A failed timer, schedule or waiting command is rejected. If an entity sent it, and it has a
// method Refused for the sender's type of state, that gets the error. Otherwise it becomes a
// rejected event, as does a rejection that waited because Refused fails. A running step fails,
// unless it has had its effect.
//
// A saga takes a dropped item for a failure of its step, except that the timer of a saga.Sleep only
// wakes it early. If an attempt of a saga's call is in progress, the program first waits up to 30 s
// for it. If it succeeds, the step is done, and the request has no effect.
package main
