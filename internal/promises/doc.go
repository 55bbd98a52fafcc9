// Promises checks that the module still offers everything that its releases offered (see
// docs/internals/releases.md). Run it in the root of the module:
//
//	go run ./internal/promises check [PART…]   fail if a fact of a release no longer holds
//	go run ./internal/promises list PART       print the facts that hold now, to record a new release
//
// Package surface lists the facts of the parts api, commands, config and record. Package live runs programs to list those
// of json, metrics and routes. The file released/RELEASE/PART.txt holds the facts of a release, one a line, and never
// changes. Package stores checks the stores that releases wrote.
//
// The check of api also fails if a public package of the engine has a name that is in no release, unless accepted.txt lists it.
package main
