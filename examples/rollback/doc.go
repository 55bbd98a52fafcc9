// Package rollback tests the way back from a bad release, with real processes, an S3 server and PostgreSQL. See docs/lifecycle.md.
package rollback
