// Promises checks that the module still offers everything that its releases offered (see docs/compatibility.md). Run it
// in the root of the module:
//
//	go run ./internal/promises check [PART…]   fail if a fact of a release no longer holds
//	go run ./internal/promises list PART       print the facts that hold now, to record a new release
//
// The parts are api, commands, config and record; package surface lists their facts. The file released/RELEASE/PART.txt
// holds the facts of a release, one a line, and never changes. Package stores checks the stores that releases wrote.
package main
