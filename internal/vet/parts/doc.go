// Package parts records what a program lists in its apps, and what it needs to be listed.
//
// The two are often far apart: package api gives a command of package bank, whose app gets further
// parts from package main. So each package hands its importers a [Fact] with all that it and its own
// imports list, and with the needs that cannot be judged yet. A need is judged in the first package
// that sees the whole app of its kind.
//
// A part counts as listed wherever the program makes it. So a part that only one of two apps lists
// is not missed in the other.
package parts
