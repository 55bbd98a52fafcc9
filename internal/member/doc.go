// Package member is the life of a process that runs an app: its start on a store, what it does beside the engine,
// and its close. Package sheaf wraps it in the app's types.
//
// A start takes these steps:
//
//  1. It reaches the store, which its continuous backup may have to fill (start.go, backup.go).
//  2. It refuses a store that is empty by mistake (begin.go), a release that package admission refuses, and a rise
//     of the format beside an older process (rise.go).
//  3. If it runs alone on a bucket, it waits until no other process does (lease.go).
//  4. It opens the journal, and starts the engine (start.go, cluster.go).
//  5. If it takes a release back, it lets the commands of that release end (return.go).
//
// A client has an engine, and no store (client.go).
package member
