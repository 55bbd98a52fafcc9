// Package rollback tests the way back from a bad release and from the loss of stores,
// with real processes, an S3 server and PostgreSQL. See docs/operate/backups.md.
package rollback
