package vnode

// Compaction counts entries, which stand for bytes only while they are of about one size. So a slice knows the large entries of its base that have not
// changed since: a new base would write these again, for nothing.
const (
	largeEntry = 4 << 10
	// unusual is how many times larger than those that change the idle entries must be, on average, to count by their bytes.
	unusual = 4
)

// bulk describes the sizes of the entries in the newest base and in the captures after it. It is an estimate: a capture counts though it is not sealed.
type bulk struct {
	idle           map[uint64]int // bytes of the large entries of the base that have not changed, by the hash of the key
	idleBytes      int
	entries, bytes int // of all others that were captured

	changed         map[uint64]resized // the other large entries of the base
	freed, left     int                // their bytes that are gone since, and their bytes now
	writes, written int                // their share of entries and of bytes

	largest sizedKey // see warnOfLargeState
}

// sizedKey names an entry by the hash of its key.
type sizedKey struct {
	hash uint64
	size int
}

// resized holds the bytes of an entry in the base, and in its newest capture.
type resized struct{ base, now int }

func (r resized) freed() int { return max(0, r.base-r.now) }

// add takes an entry of a base, or of a later capture.
func (b *bulk) add(base bool, size int, hash uint64) {
	if size > b.largest.size {
		b.largest = sizedKey{hash, size}
	}
	switch {
	case base && size >= largeEntry:
		if b.idle == nil {
			b.idle = map[uint64]int{}
		}
		b.idle[hash], b.idleBytes = size, b.idleBytes+size
		return
	case !base:
		b.change(size, hash)
	}
	b.entries, b.bytes = b.entries+1, b.bytes+size
}

// change records the new size of an entry, if that is large in the base.
func (b *bulk) change(size int, hash uint64) {
	old, large := b.changed[hash]
	if idle := b.idle[hash]; idle > 0 {
		old, large, b.idleBytes, b.left = resized{idle, idle}, true, b.idleBytes-idle, b.left+idle
		delete(b.idle, hash)
	}
	if !large {
		return
	}
	if b.changed == nil {
		b.changed = map[uint64]resized{}
	}
	now := resized{old.base, size}
	b.changed[hash], b.freed, b.left = now, b.freed+now.freed()-old.freed(), b.left+size-old.now
	b.writes, b.written = b.writes+1, b.written+size
}

// surplus returns by how many bytes the freed ones exceed those of so many live keys.
func (b *bulk) surplus(keys int) int {
	usual := (b.bytes - b.written) / max(1, b.entries-b.writes)
	return b.freed - b.idleBytes - b.left - max(0, keys-len(b.idle)-len(b.changed))*usual
}

// weigh returns the bytes of the idle entries, and for how many more entries of the usual size they stand; 0 if they are not unusual.
func (b *bulk) weigh() (bytes, entries int) {
	if b.bytes == 0 || len(b.idle) == 0 {
		return 0, 0
	}
	usual := max(1, b.bytes/b.entries)
	if b.idleBytes/len(b.idle) < unusual*usual {
		return 0, 0
	}
	return b.idleBytes, b.idleBytes/usual - len(b.idle)
}
