// Package peers measures Sheaf beside what a Go program would use instead: a map with a snapshot in a file, or with
// Pebble, bbolt or SQLite, protoactor-go with a message per event, and a bare Kafka client.
//
// The package is a module of its own, so that a program with Sheaf does not depend on the peers.
// Its benchmarks need a C compiler and the shared library of SQLite (on Debian, libsqlite3-dev).
package peers
