// Package natsjs reads streams of NATS JetStream into an app, and writes an app's messages to a stream, each exactly once.
//
// The program connects with github.com/nats-io/nats.go, with its own options for TLS and credentials, and with nats.MaxReconnects(-1).
//
// [Open] returns a source, whose positions are the sequence numbers of the stream. Only Sheaf's store says where reading continues: each reader
// has its own consumer, and acknowledges nothing. A [Sink] puts the position into a header of each message, and publishes each message on
// the condition that it follows the one before.
package natsjs
