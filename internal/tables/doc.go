// Package tables gives the vnodes of an instance their tables: it reads them for package cold, and keeps local copies.
//
// A copy only saves requests. A table that has none, or a damaged one, is read from the store. So no one counts who uses a copy: it stays while the
// newest record names its table for a vnode that is here or is to move here.
package tables
