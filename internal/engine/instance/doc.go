// Package instance assembles the parts of the engine into one running [Instance]. Package actors
// describes its actors, its goroutines and its bounds.
//
// This package has what needs all parts: publisher passes each new record on, outbound and inbound
// carry messages to and from other instances, and vnodeHost is the instance as its vnodes see it.
//
// It does not know the types of its app. [Adapt] hides them in an [App].
package instance
