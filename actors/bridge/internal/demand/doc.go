// Package demand has the rules by which an inlet demands numbered messages. It has no goroutine and
// no clock, and does not see the messages.
//
//	    1 … fed       … ready          … asked                    … demanded          … fed + size
//	in the instance | in order | missing, or arrived early | beyond the log's end | not demanded yet |
//
// A message that is lost looks the same as one that waits in the mailbox of a slow actor. To demand
// all missing numbers again would fill that mailbox with copies, and slow the actor further. So the
// rules follow TCP's slow start: after a pause without progress they demand one number again, and
// more only while just the numbers arrive that were demanded again (retry.go).
//
// A message that is lost each time may make an actor panic each time, and so may a demand. Such
// repeats are so rare that they never exhaust the actor's supervisor (backoff.go).
//
// A number that the producer does not have yet is not missing. The rules keep asking whether the log
// has grown (tail.go), and judge whether an answer names its end (answer.go).
package demand
