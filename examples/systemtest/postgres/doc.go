// Package postgres tests the mirror of package query on a real PostgreSQL, which .ci/servers starts. With the build tag
// cloud, it also runs real members on an S3-compatible server, with each engine:
//
//	.ci/servers --only versitygw,postgres run go -C examples test ./systemtest/postgres -tags cloud -run MembersAgree
//
// The folder testdata has a store of each release since v0.9.0, with a dump of its mirror.
package postgres
