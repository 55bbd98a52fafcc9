// Package query runs SQL on the state of an app.
//
//	db, err := query.Open(ctx, in, sqlite.Default(), `CREATE INDEX by_customer ON "order" (Customer, Placed, _id)`)
//
//	unpaid, err := query.Select[Order](ctx, db, `SELECT * FROM "order" WHERE Customer = $1 AND NOT Paid`, who)
//
// Sheaf keeps a mirror in an embedded SQLite, or in PostgreSQL. It has a table for each kind of entity and for each
// collection, or the table "states" for a stream app. A query sees every command that has returned, on any member, and
// each transaction whole or not at all. The mirror is only a copy: if it is lost or damaged, it is built again.
//
// The guide to queries has the names and types of the columns.
package query
