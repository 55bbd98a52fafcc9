// Package surface lists what programs and stores rely on, as [Facts]: the Go API, the commands with their flags, the keys
// of the configuration, and the fields of a record. A change is compatible if it only adds facts.
//
// The API is listed as an importer sees it, and not as it is declared. A type keeps the name that it had in the release,
// wherever an alias of that name leads now, and its fields and methods are listed under that name. So a type may move to
// another package, also an internal one, but cannot lose anything there. The tool apidiff does not serve for this: it
// reports such a move as a change, and does not look behind an alias to an internal package.
package surface
