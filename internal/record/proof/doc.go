// Package proof shows a reader which record is the newest, without trusting a clock (I23).
//
// A read is linearizable if it rests on a request to the store that began after the read did, and
// shows that nobody had written a later record. One such request serves all reads that wait. There
// are three, from the cheapest:
//
//  1. A create of this coordinator that wins. Its number was free when its first try began.
//  2. A get that misses the number after this coordinator's own host. Another writer's record there
//     is a fence, which is never deleted, so no floor need be read.
//  3. A search of the ledger.
//
// [Rules] says when each holds, without I/O, and [Prover] makes the requests. Times only choose
// among the three.
package proof
