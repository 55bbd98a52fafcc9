// Package wire holds the messages between instances, and their bytes. It has no state and sends nothing.
//
// A message is one frame of the transport. The table in codec.go describes the bytes, and a golden file pins them: a cluster may have
// members of two releases. Decoders trust nothing: they check every length, take the sender from the connection, and refuse what a
// client may not say.
package wire
