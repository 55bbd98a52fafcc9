// Package erase removes from a store what was deleted, overwritten or delivered before some time.
//
// It works in rounds. The records say how far a round is (steer.Round), so any coordinator continues it:
//
//  1. An epoch seals all that happened before the round. That epoch and all earlier ones are old.
//  2. The vnodes write new bases, some in each epoch, until a record names no old segment.
//  3. Once the history has passed that record and the savepoints of deploys have expired, older steps,
//     copies of messages and Sheaf's own pins are dropped, and the floor rises. That comes sooner if the
//     deadline needs it, and at once on request. Other pins and waiting messages are never dropped: they
//     hold the round back.
//  4. A collection runs, and listings show that it has left nothing. The journal clears its free space.
//  5. A record ends the round. Only now does the store claim to have erased up to the round's time.
//
// A new slice that reaches back into old epochs repeats their tombstones, with the keys. So its
// segment is old too, and must share no object with a slice that stays.
//
// # What holds a round back
//
// A member rewrites about 8 MiB in each epoch, or one whole vnode if that is larger. If the disk
// has no room for a second copy of the state, the round rewrites nothing, and a warning says how
// much is missing. If a write of the round fails or is too slow, commits leave the rewriting out
// for up to ten minutes at a time. The round continues by itself once the cause is gone.
//
// The pins that sheaf rollback and sheaf rescale leave hold a round back like any other, and so do
// the messages that a feed keeps for its reader's pins and backups. Config.Retain does not. When a
// slow sink or feed has caught up, the pins by schedule that were made meanwhile are dropped, since
// they hold its messages. If the journal's disk has failed, the round waits until the old files are
// removed.
//
// # Rare cases
//
//   - A new coordinator also deletes what a killed one wrote and never committed.
//   - A member that is frozen or cut off keeps its copies of tables until it returns or ends.
//   - A write that began before a round may reach the store after it. The next round deletes that
//     object.
//   - A failed sheaf rollback may have left a copy of an older state. The round cannot tell whether
//     that rollback still runs, so it first commits a new epoch, which makes the rollback fail. It
//     then deletes the copy with all earlier epochs. A scheduled round waits a second time for
//     History and PinEvery to release these; a requested round does not.
//   - A round writes states, as an event does. So after a round, a new release of the app may be
//     unable to return to the previous one, although it has had no events.
//
// # The code
//
// This package has the rules for records, and the listings. Package internal/erase/eraser keeps the
// time, and internal/protocol decides when a record is written.
package erase
