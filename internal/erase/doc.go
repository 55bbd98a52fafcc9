// Package erase removes from a store what was deleted, overwritten or delivered before some time.
//
// It works in rounds. The records say how far a round is (steer.Round), so any coordinator continues it:
//
//  1. An epoch seals all that happened before the round. That epoch and all earlier ones are old.
//  2. The vnodes write new bases, some in each epoch, until a record names no old segment.
//  3. Once the history has passed that record, or at once on request, older steps, copies of messages
//     and pins by schedule are dropped, and the floor rises. Other pins and waiting messages are
//     never dropped: they hold the round back.
//  4. A collection runs, and listings show that it has left nothing. The journal clears its free space.
//  5. A record ends the round. Only now does the store claim to have erased up to the round's time.
//
// A new slice that reaches back into old epochs repeats their tombstones, with the keys. So its
// segment is old too, and must share no object with a slice that stays.
//
// This package has the rules for records, and the listings. Package internal/erase/eraser keeps the
// time, and internal/protocol decides when a record is written.
package erase
