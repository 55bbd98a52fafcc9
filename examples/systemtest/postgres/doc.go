// Package postgres tests the mirror of package query on a real PostgreSQL, which .ci/servers starts.
package postgres
