// Package csqlite counts by key, and keeps a log, with the system's C library of SQLite, 3.35 or later. A
// whole transaction is one call from Go to C, so that the figures are SQLite's and not a driver's.
//
// It needs a C compiler, and the shared library only when a program is linked: on Debian, the
// package libsqlite3-dev. Without cgo, [Open] returns an error.
package csqlite
