// Package nettest connects the instances of a test in memory. In a bubble of [testing/synctest] it needs only virtual time.
//
// A [Network] opens transports that keep the promises of [remote.Transport], and breaks everything that these do not promise:
// frames are late, connections break, instances cannot reach each other, and frames that are not tracked are lost. When a
// connection breaks, frames on their way may still arrive. Data that a handler keeps too long is overwritten.
package nettest
