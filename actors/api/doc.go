// Package api holds the data that an instance and its program exchange: sources, the status, the timeline's entries, errors, and
// parts of the configuration. It runs nothing.
//
// The packages sheaf and actors have aliases of these types, and a program can use either name. This is where their fields are documented.
package api
