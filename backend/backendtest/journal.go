package backendtest

import (
	"slices"
	"strings"
)

// Kind is the kind of an object in a store.
type Kind string

// The kinds of objects, by their keys.
const (
	Record  Kind = "record"
	Floor   Kind = "floor"
	Head    Kind = "head" // the hint
	Segment Kind = "segment"
	Probe   Kind = "probe"
	Other   Kind = "other"
)

// kindOf returns the kind of the object with this key, or of the objects with this prefix for List.
func kindOf(key string) Kind {
	for _, k := range []struct {
		prefix string
		kind   Kind
	}{
		{"ledger/floor/", Floor},
		{"ledger/head", Head},
		{"ledger/shape/", Other},
		{"ledger/", Record},
		{"segment/", Segment},
		{"probe/", Probe},
	} {
		if strings.HasPrefix(key, k.prefix) {
			return k.kind
		}
	}
	return Other
}

// Entry is one request in the journal.
type Entry struct {
	Op    Op
	Key   string
	Bytes int   // bytes written or read; number of keys for List
	Err   error // error that was returned
	Fault bool  // a rule or a crash made the answer
}

// Requests returns the number of requests that the entry stands for: a List takes one for each page of 1,000 keys.
func (e Entry) Requests() int {
	if e.Op == List {
		return max(1, (e.Bytes+999)/1000)
	}
	return 1
}

// Journal lists requests in the order of their answers.
type Journal []Entry

// Journal returns a copy of the requests so far.
func (f *Faults) Journal() Journal {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.journal)
}

// Count returns the number of requests of one kind, including failed ones. If kinds of objects are given, it counts
// only the requests for these.
func (j Journal) Count(op Op, kinds ...Kind) int {
	n := 0
	for _, e := range j {
		if e.Op == op && (len(kinds) == 0 || slices.Contains(kinds, kindOf(e.Key))) {
			n += e.Requests()
		}
	}
	return n
}

// Puts returns the number of writing requests.
func (j Journal) Puts() int { return j.Count(Create) + j.Count(Put) }
