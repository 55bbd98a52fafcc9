// Package table writes and reads tables: slices of a vnode's chain in which a key is found without loading the others.
//
// A table is a delta whose entries are ordered by the xxh3 of their keys, and then by the keys. It consists of zstd frames, so a reader that knows
// nothing of tables decompresses it to an ordinary delta:
//
//	blocks     about 4 KiB of entries each; entries with the same hash share a block
//	receipts   their entries, in any order
//	8 bytes    the header of a frame that zstd skips: 0x184D2A50, and the size of the next two parts
//	filter     words of 64 bits; each key sets five bits in one of them
//	index      for each block: the hash of its first key, its xxh3, its soonest wake-up (8 bytes each), and its end (4 bytes)
//
// A block and the receipts are each a row of frames with up to 128 KiB of uncompressed bytes. All numbers are little-endian. The [Head] gives the sizes of the
// parts, and is in the footer of the table's segment. So the record's digest covers each part that is read (I10).
package table
