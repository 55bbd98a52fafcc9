package main

import (
	"sync"
	"time"
)

const (
	// maxLag is how long a server of the registry may lack a schema that another has accepted.
	maxLag = 30 * time.Second
	// mostMisses is the number of unknown schemas that are remembered. At this limit all are forgotten.
	mostMisses = 10_000
)

// misses decides how long a record waits for a schema that the registry does not know. The registry
// may lag, or the record may be a foreign one that happens to begin with a zero. Only time tells.
//
// A schema gets maxLag from its first miss. So that the waits of many foreign records do not add up,
// they overlap within a series of misses: there, a record's wait counts from its timestamp, but at
// the earliest from the start of the series. A record's timestamp alone may be that of an old event.
type misses struct {
	mu           sync.Mutex // guards the rest
	began, ended time.Time  // the first and the last miss of the series; a pause of maxLag ends it
	first        map[schemaName]time.Time
}

// mayBeLag records a miss for a record with a timestamp, and reports whether the record should wait.
func (m *misses) mayBeLag(name schemaName, written time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if now.Sub(m.ended) > maxLag {
		m.began = now
		m.first = map[schemaName]time.Time{}
	}
	m.ended = now
	if len(m.first) == mostMisses {
		clear(m.first)
	}
	if m.first[name].IsZero() {
		m.first[name] = now
	}
	waited := max(now.Sub(m.first[name]), min(now.Sub(written), now.Sub(m.began)))
	return waited < maxLag
}
