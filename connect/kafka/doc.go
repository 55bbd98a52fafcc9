// Package kafka reads Kafka topics into an app, and writes an app's messages to a topic, each exactly once.
//
// [Open] returns [Topics], with a source for each partition. They read only committed records. The position of a record is its offset plus
// one, and Sheaf's store alone says where reading continues. A [Sink] commits messages and their position in one transaction.
//
// The client is github.com/twmb/franz-go, and the program hands in its options. Topics send their own fetch requests
// through it. The client's consumer hides what a source must know: that a fetch came back empty, and that a broker does
// not respond.
//
//	broker ── fetcher ─┬─ cursor ── reader ── Sheaf
//	                   └─ cursor ── reader ── Sheaf
//
// A fetcher passes on batches as the broker sent them, and each reader unpacks its own, about a MiB at a time.
//
// Topics have one goroutine that lists the partitions, and a fetcher for each broker. A sink has one goroutine for each output, which keeps
// its position from expiring. Close waits for them.
//
// # Faults
//
// A broker that is down causes an error only at the start, in [Open], or in the first [Topics.Feed]
// with a [Start]. Later, a fault or a long wait shows in Status.Problems, with its remedy:
//   - An open transaction has blocked a partition for about seven seconds.
//   - A leader has records that the other replicas have not confirmed.
//   - The broker reports more offsets, but sends no records. With tiered storage, raise
//     FetchMaxWait. If compaction has removed the last records, the warning ends by itself. Before
//     Kafka 3.5, it does so only for an empty partition, so write one more record.
//   - A partition ends before its position, for example after an unclean leader election. New
//     records then reuse the offsets, and the app misses them. Restore the partition, or let it
//     grow to the offset that the warning names, and then restart the program.
//   - The sink waits for one of Kafka's coordinators, or lacks a permission.
//
// See also [ErrRecreated]. Sheaf cannot detect these losses:
//   - Kafka deletes records of a partition that is to begin at its oldest record, before Sheaf has
//     committed any of them. The source begins at the oldest record that is left.
//   - A partition loses its last records, and grows past Sheaf's position before the next fetch.
//   - A topic had no id when it was first read, is recreated, and grows past Sheaf's position
//     before the next read. Topics have ids since Kafka 2.8, and each fetch checks the id since
//     3.1. Brokers without ids are tested only in simulation.
//
// # Timers
//
// About once a second, each partition that is read to its end reports that it is caught up, and
// timers wait for that. An open transaction, an unreachable broker, and records that the replicas have
// not confirmed delay timers for as long as they last. With App.IdleAfter, a timer can pass such a fault
// only in the seconds before Sheaf notices it.
//
// If the connector can reach only a partition's old leader, the partition can seem caught up while
// the new leader receives records. So App.Lateness must also cover the time until it reaches
// another broker. Brokers before Kafka 2.3, and perhaps some compatible servers, do not tell of
// unconfirmed records. With these, Lateness must cover the time until the replicas have confirmed a
// record.
package kafka
