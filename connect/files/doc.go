// Package files reads events from files of CSV or JSON lines, plain or compressed with gzip or zstd, and writes messages as JSON lines.
//
// A [Source] reads one file, or all files of a folder in the order of their names, as one log. A [Decoder] reads one stream. A [Sink]
// writes each message once, to a folder or a bucket.
//
// A row is a record of CSV or a line of JSON; titles, empty lines, the first header and its exact repetitions are none.
// Its position vouches for all rows up to it:
//
//	bits 63 to 26  number of the row in the log, from 1
//	bits 25 to 2   sum over these rows of XXH3-64(row without its line end, seed: its number), modulo 2^24
//	bits 1 and 0   zero; ignored, since Sheaf adds 1 to a position to skip an event
//
// So a source continues after a position only if the files still begin with the same rows, whatever their names and compression are now.
//
// A source has fewer than 2^38 rows, and Status shows no lag for it.
//
// # Changes that go unnoticed
//
// Sheaf cannot detect these changes:
//   - A change to rows that were read, if the checksum happens to stay the same and there are at
//     least as many rows. The chance is about one in 16 million.
//   - Rows that are added and removed before Sheaf reads them.
//   - The removal of rows that Sheaf had read just before a crash, but had neither committed nor
//     written to the write-ahead log.
//   - A different file that begins with exactly the rows that were read.
//   - A copy with an unrelated name, or in which a row differs from the original's when the source comes
//     to it; see [ErrCopy]. Its rows are applied as new rows. If you copy a log and then truncate it,
//     Sheaf notices only if the running process had begun to read the original.
//   - A change to the first header. The new header applies to the unread rows.
//   - The truncation of an uncompressed file in its unread part, if the cut falls between two rows
//     or within a row's last cell.
//   - Any change after the source has ended, until the next run attaches it.
//
// If an edit in place keeps the file's size and modification time, Sheaf notices it only at the
// next restart. The same holds for an edit in a growing file that leaves the last 4 KiB which were
// read unchanged. Damage to a compressed file may show only in the checksum at its end, when its
// rows are already applied.
package files
