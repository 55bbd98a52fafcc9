// Package zones finds time zones by their IANA names, which may come from untrusted bytes.
package zones

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// maxName is twice the length of the longest name in the database.
	maxName = 64
	// maxCached is the number of names at which the cache begins anew. The database has about 600.
	maxCached = 2048
)

// cache saves each lookup the file of its zone.
var cache struct { //nolint:gochecknoglobals // the zones of a machine are the same for the whole process
	byName sync.Map // of string to *time.Location, which is nil for a zone that the machine lacks
	size   atomic.Int64
}

// Find returns the zone with a name; nil if the machine lacks it, or if it is no name of the database.
func Find(name string) *time.Location {
	if cached, has := cache.byName.Load(name); has {
		return cached.(*time.Location)
	}
	if !isName(name) {
		return nil
	}

	name = strings.Clone(name) // it may be a part of a long text, which the cache would keep
	zone, err := time.LoadLocation(name)
	if _, ofSystem := errors.AsType[syscall.Errno](err); ofSystem {
		return nil // the next try may work, as after too many open files
	}
	if cache.size.Add(1) > maxCached {
		cache.byName.Clear()
		cache.size.Store(1)
	}
	cached, _ := cache.byName.LoadOrStore(name, zone)
	return cached.(*time.Location)
}

// isName reports whether a text has the form of a name in the database, each of whose parts begins with a
// capital. That keeps out other paths, and what differs between machines, such as localtime and right/UTC.
func isName(name string) bool {
	if len(name) > maxName || name == "Local" {
		return false
	}
	for part := range strings.SplitSeq(name, "/") {
		if part == "" || !isCapital(rune(part[0])) || strings.ContainsFunc(part, isForeign) {
			return false
		}
	}
	return true
}

func isCapital(r rune) bool { return 'A' <= r && r <= 'Z' }

// isForeign reports whether no name has a character.
func isForeign(r rune) bool {
	return !isCapital(r) && !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789_+-", r)
}
