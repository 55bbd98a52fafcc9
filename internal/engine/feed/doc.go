// Package feed makes sources of sealed messages. A record counts the messages of its epoch, so each has a position that every reader finds again.
//
//   - [Sent] brings the events that the keys of an app have sent back to that app (I18).
//   - A [Feed] is an output of another app, read from its store (I19). Its reader leaves a [Bookmark] there, up to which that app releases
//     the messages.
//
// A bookmark is the object feed/<id of the log>: a line of JSON, and one with the CRC-32 of that in hexadecimal. It is overwritten, and an old, lost or
// damaged one only delays the release. An object of the same form with ".overrun" behind that key marks an older copy of the store.
package feed
