// Package durable measures entities and sagas beside Restate and DBOS, on the jobs of package job:
//
//	go -C bench/peers test ./durable -run '^$' -bench . -benchtime 1x -timeout 30m
//
// BenchmarkDurable has commands and orders, BenchmarkCarts has commands that wait for another
// entity, BenchmarkSignals has requests that wait for a webhook, and BenchmarkSagas has sagas.
// BenchmarkTransfers has transactions, beside PostgreSQL and SQLite.
//
// It needs Linux on amd64, npm, with which it fetches Restate's server from its makers, and Debian's
// package postgresql-15. All processes listen on 127.0.0.1. The folder for temporary files must be on
// the disk to measure. With -short there is one brief round, which only tests the jobs.
// The flag -rounds sets the number of rounds. With -variants DBOS also runs over TCP with the default
// settings of PostgreSQL, and the ratios are to the faster variant.
//
// One start of a system serves all rows, so a pattern of sub-benchmarks saves no time. To measure
// only some rows, name them: -loads commands/callers=1,carts/callers=64.
package durable
