// Package ingest takes events and brings each to its vnode, again if need be, until it is sealed (I4).
//
//	Replies       passes the replies of vnodes to the source or producer that they are for
//	DeadLetters   passes rejected events to the hook, or to the program that sent them
//	Frames        carries batches to and from other instances
//	Sources       the sources that this instance reads or offers, with the resumable producers
//	Producers     the plain producers
//
// Each source has a goroutine that reads ahead. One dealer deals the events of all out, within its credit. A [Resumable] is a source over its
// own buffer. A [Producer] has no goroutine, only a lock over the owners of its concerns: history keeps and sends the events,
// admission applies the limits, lingerTimer lets batches fill, and askers wait for answers.
//
// Only the files typed*.go know the app's types, and are compiled again for each app. They hold the
// events, and the loops that hash and buffer them. All other code reaches these through [Events], and
// handles a whole [chunk] or [batch] at a time.
package ingest
