// Package continuous keeps a backup about a second behind a local store: the setting state.backup.
//
// Its points are ordinary backups (see package lifecycle), so each tool and each release restores them.
// One goroutine beside the engine makes them. It only reads records that are sealed anyway: it asks for
// no epoch, makes no pin, and holds no collection back. So a dead location delays nothing and keeps
// nothing on the disk. In return, the store may delete an object before it is copied. The next try
// then takes the newest record, and keeps what was copied, so each try has less to do.
//
//	Open ── Prepare ──▶ restores an empty store, or refuses one that lacks the newest point   prepare.go
//	        Start ────▶ waits for a record, and paces the steps                               backup.go
//	                    a step: copy, publish the point, thin out                             writer.go
//	                    which points go                                                       thinning.go
//	                    warnings of a location that only looks healthy                        advice.go
//
// Three rules keep a store from replacing a newer backup:
//
//  1. A store adds to a location only if its own history has the newest point there. Numbers cannot
//     tell that, since an old copy of the disk uses them again. See lineage.go.
//  2. Points are numbered without gaps, and created only if absent. Of two programs that continue the
//     same point, one loses the next number, and from then on fails rule 1.
//  3. Thinning frees numbers, so a program that has been idle could still get one. Each program
//     therefore writes its name into the location before it adds to it, and looks for that name before
//     and after each point. It deletes only after the second look, and only what that point does not
//     need. Whoever takes over later continues that point, and so needs none of it either.
//     A program whose store has a later term deletes nothing.
//
// Besides the objects of a backup, the location has one more, and so has the store:
//
//	writer              in the location: the incarnation of the process that adds to it, and a random word
//	note/backup-runs    in the store: a sidecar object with a list of runs; see lineage.go
package continuous
