// Package systemtest has no examples. Its folders test the library itself. They lie in this module since
// they need database drivers and a checker of histories, which no user of the library is to download.
//
//	histories/   reads and commands are linearizable, on real processes under faults
//	kills/       a sink gets each message once, while the members of a cluster are killed
//	rollback/    the way back from a bad release, and from a lost store
//	sqlsink/     package merger/sqlsink on SQLite, PostgreSQL and MariaDB
//	wallets/     the money of that example adds up after kills, a bank that times out, and a deploy
package systemtest
