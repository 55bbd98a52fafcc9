// Package ingest takes events and brings each to its vnode, again if need be, until it is sealed (I4).
//
//	Replies       passes the replies of vnodes to the source or producer that they are for
//	DeadLetters   passes rejected events to the hook, or to the program that sent them
//	Sources       the sources that this instance reads or offers, with the resumable producers
//	Producers     the plain producers
//
// Each source has a goroutine that reads ahead. One dealer deals the events of all out, within its credit. A [Resumable] is a source over its
// own buffer. A [Producer] has no goroutine, only a lock over the owners of its concerns: history keeps and sends the events,
// admission applies the limits, lingerTimer lets batches fill, and askers wait for answers.
//
// Package actors exports Producer and Resumable, so their exported methods are public for ever.
package ingest
