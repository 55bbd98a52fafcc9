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
package files
