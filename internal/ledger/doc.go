// Package ledger is the commit log of a store. It also writes and restores the snapshots of vnodes, which it keeps in
// segments, and collects the objects that nothing needs.
//
//	Objects ◀── Ledger ── records: the only truth (I1)
//	        ◀── segments ── slices and partials of an epoch
//	        ◀── Collector ── deletes objects below the floor
//
// A store is a flat name space of objects, [backend.Objects]. The [Ledger] is a chain of create-once records in it. A
// [Record] is the complete control state at one sequence number. It names the live segments; a segment that it does not
// name does not count. The floor is a sequence number below which records may have been deleted. A [Collector] deletes
// them, and the segments that only they named.
//
// Guarantees. If [Ledger.Append] returns [Won], the record is durable and in force, and every later record follows it.
// [Ledger.Newest] returns a record that was the newest at some time during the call; [Ledger.NewestDurable] returns one
// that is also durable. Objects named by a retained record or a pin are never deleted, and a process that was suspended
// during a collection gets [backend.ErrCollected] or [Void] (I9). A missing, damaged or foreign object, or one of a
// newer format, causes a typed error that names it (I10). A store neither keeps nor changes the bytes that it is given.
// Records are immutable once created.
//
// # Objects of the ledger, formats 3 to 12
//
// Integers are little-endian. Keys, relative to the store's prefix:
//
//	ledger/<sequence, 20 digits>  a record, created once, deleted below the floor; there a fence is "SHEAFFEN"
//	                              (collect_fences.go), and a record that carries segments stays while they are needed
//	                              (record_carry.go)
//	ledger/floor/<k>              floor k = 1, 2, 3, …: created once, never lower than the one before; floor_thinning.go
//	                              says which ones are deleted. In a backup or an unfinished copy,
//	                              floor 1 is "SHEAFNOT" and a text
//	ledger/head                   hint, overwritten: "<sequence, 20 digits> <k> <CRC-32 of these, 8 hex digits>\n"; it
//	                              may lag, be lost, or be damaged
//	ledger/shape/<SHA-256>        the types of the states, if they take 1 KiB; format 8, described in record_shape.go
//	segment/<epoch, 20 digits>/<incarnation>.member
//	                              16 bytes, the incarnation: created by an instance that asks to be a member, to prove to
//	                              the coordinator that both use this store; deleted with the segments of the epoch
//	parcel/<sequence>-<id>        messages that wait for a sink, see [Parcel]; format 4,
//	                              with its bytes in internal/record/parcel
//	feed/<id>                     how far another app has read an output, see [Feed]; format 4,
//	                              described in internal/engine/feed
//	journal/0, journal/1          files, no objects: answers that no epoch has sealed; format 5,
//	                              described in internal/journal, as are journal/lock and journal/writer-*
//	lease/*                       which process runs alone on a store in a bucket, described in internal/lease
//	note/backups                  the backups of this store, described in internal/record/sidecar
//	note/calls-farewell           the attempts that may outlive a Close, described in internal/entities/dispatch
//	note/knock                    asks a busy coordinator to pause, described in internal/record/yieldhint
//	note/repair-*                 the id of this store before an adoption accepted its lost end
//
// A record:
//
//	offset  size  content
//	0       8     magic "SHEAFREC"
//	8       4     format: 3; or 4 from the first record on that has a field of that format, or a tip of an older epoch;
//	              or 5 from the first on that has a field of format 5, or names a parcel which the reader of its
//	              feed has passed;
//	              or 6 from the first on that begins the term of a program, or has a pause or an order;
//	              or 7 to 12 from the one on that raises the level
//	12      …     body: from format 5 on perhaps the segments that it carries, and then a zstd frame;
//	              inside, at most 16 MiB: the message Record of recordpb/record.proto
//	end-32  32    SHA-256 of everything before it: the next record names this one by it, unless this one carries segments
//
// A floor:
//
//	offset  size  content
//	0       8     magic "SHEAFFLR"
//	8       4     format: 3
//	12      8     k; a higher one if the floors from k on were lost
//	20      8     the sequence below which records may be gone
//	28      32    SHA-256 of everything before it
//
// Magic, format and digest keep their places in every later format, so that a reader can tell a damaged object from a
// newer one. Each release opens the stores of all earlier ones, unchanged or by a tested migration (see
// docs/reference/releases.md). This one reads formats 3 to 12. A program writes only format 12, and the
// commands of sheaf keep the format that they find. sheaf upgrade converts format 1, and format 2 was never
// released.
//
// A writer copies all of a record into the next one, and
// would drop a field that it does not know. So each new field needs a new format, a release refuses formats above its
// own with a [backend.FormatError], and an unknown field in a known format counts as damage.
//
// The format of the newest record is the level of the store. It rises with the first record of a term,
// which also keeps the record before it as a savepoint (internal/protocol/level.go).
//
// Besides the pauses and orders in the record (internal/record/steer), format 6 means:
//
//   - The states of entities may have format 1 of internal/codec.
//   - Commands and calls may have a head, described in internal/entities/pending/head.go.
//   - The shape of an app of entities may have the line "envelope", and a remark.
//
// Format 7 means:
//
//   - The record may have the times of resumes, and the generations of sources (internal/record/steer).
//   - It may say how far deleted data is erased (internal/erase).
//   - Its shape of the states may list earlier programs (internal/codec/shape_earlier.go).
//   - A head may have the progress of a call, or a schedule.
//   - A saga may have the later fields of saga/state.go, and the commands of saga/child.go.
//
// Format 8 means:
//
//   - The cut of an inlet may have a fingerprint.
//   - The record names a long shape of the states by its digest.
//   - An entity may have a command that waits for steps (internal/entities/pending/wait.go).
//
// Format 9 means:
//
//   - An order may have a verb, to abort a command or to accept its steps.
//   - A command that waits may be aborted, be beyond its limits, or have a pending.Extension.
//   - The steering may say that a command has waited for a state.
//
// Format 10 means:
//
//   - A record may carry a segment of up to 4 MiB, where the limit was 256 KiB.
//   - A coordinator's record whose epoch is in objects claims the next number, as a host does. If
//     another writer takes that number, its record is a fence.
//   - The history of an entity may have lines of steps.
//
// Format 11 means:
//
//   - A pin may have a time at which it expires.
//   - A record has the clock of idempotency keys, on which receipts expire. In an older record that clock
//     shows the time since 1970.
//   - A receipt may stay beyond its expiry. It may have a digest of credentials, and so may the claim of a
//     command that waits.
//   - A step of a command that waits may have the flags of words and of doubts; see package pending.
//   - A slice may have kept work beside its receipts; see package kept. A record counts the keys whose work
//     waits, and may have orders to drop some.
//   - A time in a value of the default codec may have the name of its zone; see internal/codec.
//
// Format 12 has the fields of format 11. It may change until it is released.
//
// The format of segments is documented in segment.go.
package ledger
