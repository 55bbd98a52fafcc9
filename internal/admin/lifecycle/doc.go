// Package lifecycle backs stores up, restores, heals and forks them, and rolls them back, without the
// types of their apps.
//
// It has two mechanisms. A copy moves objects unchanged: [Backup], [Restore], [Fork]. A rewrite seals entries as one new epoch of
// bases: [Rewrite] for rollback and rescale, [Import] for entries from elsewhere. All but a backup give the store a new id and no members.
//
// Three rules keep data (I17), and each has a test that shows the loss without it:
//
//   - Record numbers go on. They are the generations of producers, and segments hold positions under them.
//   - No epoch number is used twice, since a sink skips what it thinks it has. A rewrite takes the next one. A restore cannot know how far
//     the original came, so it goes on at the milliseconds since 1970.
//   - A rewrite never names an old segment again. Collection needs the records that name a segment to be consecutive.
//
// A new store is closed by a notice (see package layout) until it is whole and verified. A rewrite in place takes effect with one record.
// So every operation may be killed at any moment, and be run again.
//
// # A backup
//
//	ledger/floor/1                   a notice, so that no program runs on the backup; it also marks a [Series]
//	point/<number, 20 digits>        JSON, see [Point]; written last
//	data/<key>.<piece>               a segment or parcel in pieces of 16 MiB, from 0
//	data/<store id>/<key>.0          a record, also one that only carries a segment
//	data/pack/<uuid>                 small objects, one after the other; only in a [Series], see [Point].Packed
package lifecycle
