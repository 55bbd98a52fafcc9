// Package mirror keeps the committed states of a store as tables in an SQL database (I35).
//
// The store's segments feed it. A transaction of the database, a step, brings some vnodes to the epoch of a record,
// and stores the position that it has reached. So a kill loses one step at most, and several processes can share a
// database without a leader. Most passes to a new epoch take one step. A longer one leaves the position unfinished
// until its last step, and readers wait meanwhile.
//
//	segments ─▶ Restorer.Continue ─▶ drafts.go ─▶ compare.go ─▶ batches.go ─▶ tables
//	                                     │             │
//	                                 _sheaf       _sheaf_keys
//
// One comparison mends every difference. Where the store's changes do not continue the position, the vnode is read
// whole, and only the rows that differ are written. That covers compaction, a long stop, a rollback, a restore and a
// migration.
//
// # The mirror's own tables
//
//	_sheaf        one row with the position
//	_sheaf_keys   for each key of the store, the rows that came from it; see keys.go
//	_sheaf_cut    the rows that the database has refused as they are; see cut.go
//	_sheaf_notes  what members of different releases tell each other; see releases.go
//
// A mirror is only a copy, so these have no promised format: see [format].
package mirror
