// Package live lists the facts that only a running program shows: the metrics, the routes of packages monitor and
// connect/web, and the JSON that the commands print.
//
// The facts are names, statuses, headers and the kinds of JSON values. They hold no text for people, whose wording may
// change. The package uses only the public API, so it can be copied into the checkout of a release to record that release.
package live
