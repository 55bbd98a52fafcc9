// Package kafka reads Kafka topics into an app, and writes an app's messages to a topic, each exactly once.
//
// [Open] returns [Topics], with a source for each partition. They read only committed records. The position of a record is its offset plus
// one, and Sheaf's store alone says where reading continues. A [Sink] commits messages and their position in one transaction.
//
// The client is github.com/twmb/franz-go, and the program hands in its options. Topics send their own fetch requests through it. The
// client's consumer hides what a source must know: that a fetch came back empty, and that a broker does not answer.
//
//	broker ── fetcher ─┬─ cursor ── reader ── Sheaf
//	                   └─ cursor ── reader ── Sheaf
//
// A fetcher passes on batches as the broker sent them, and each reader unpacks its own, about a MiB at a time.
//
// Topics have one goroutine that lists the partitions, and a fetcher for each broker. A sink has one goroutine for each output, which keeps
// its position from expiring. Close waits for them.
package kafka
