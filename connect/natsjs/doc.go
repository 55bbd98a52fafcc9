// Package natsjs reads streams of NATS JetStream into an app, and writes an app's messages to a stream, each exactly once.
//
// The program connects with github.com/nats-io/nats.go, with its own options for TLS and credentials, and with nats.MaxReconnects(-1).
//
// [Open] returns a source, whose positions are the sequence numbers of the stream. Sheaf's store alone says where reading goes on: each reader
// has a consumer of its own, and acknowledges nothing. A [Sink] puts the position into a header of each message, and publishes each on
// the condition that it follows the one before.
package natsjs
