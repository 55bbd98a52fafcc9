// Package relied has small right programs that rely on what release v0.7.0 did, as its manual taught
// it. There is one for each result that has changed since. Each is judged from outside: by what a bank,
// a client, a bucket or an operator's script has seen.
//
// The tests use only names that the release has. Package behaviour runs them with the release itself,
// where all must pass, and with today's library:
//
//	go run ./internal/promises/behaviour -release v0.7.0 internal/promises/relied
//
// A bound such as 2*39 is a multiple of what the release has needed.
//
// A test that calls opposed runs only with the release, since another right program needs the opposite.
// The changelog must have an upgrade step for it. To see it fail today, set SHEAF_TEST_OPPOSED=1.
package relied
