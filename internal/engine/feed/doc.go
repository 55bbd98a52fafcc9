// Package feed makes sources of sealed messages. A record counts the messages of its epoch, so each has a position that every reader finds again.
//
//   - [Sent] brings the events that the keys of an app have sent back to that app (I18).
//   - A [Feed] is an output of another app, read from its store (I19). Its reader leaves a [Bookmark] there, up to which that app releases
//     the messages.
//
// The reader leaves these objects in the other store:
//
//	feed/<id of the log>                  the bookmark, a sidecar object; an old, lost or damaged
//	                                      one only delays the release
//	feed/<id of the log>.term-<20 digits> empty: the reader has entered this term of the other app, and may have its messages
//	feed/<id of the log>.overrun          a sidecar object: the reader was found beyond the end of the feed
//
// The last two tell an older copy of that store from the original, though it has the same id and uses the same positions again.
package feed
