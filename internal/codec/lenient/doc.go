// Package lenient reads values as other programs and people spell them: the key order_id for the field
// OrderID, 33.0 for an integer, or a time in one of many forms. It refuses what is ambiguous.
//
// [Decode] is the one reader of JSON for the sources of files, Kafka and NATS. It is the reader of package
// protovalue with further functions for times, and gets a line whose keys and numbers are spelled as it
// expects. The reader of CSV shares its rules for names, numbers and times. Package files documents them
// for users.
package lenient
