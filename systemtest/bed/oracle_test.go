//go:build slow

package bed_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/sheaf-go/sheaf"
)

// oracle compares what the cluster emits and answers with plain programs.
type oracle struct {
	mu      sync.Mutex // guards the fields below, and the origins
	origins map[string]*origin
	results map[sheaf.Epoch]result
	sealed  map[sheaf.Epoch]bool // epochs that a process knew to be sealed
	reads   []sealedRead
}

// sealedRead is an answer of GetSealed.
type sealedRead struct {
	epoch  sheaf.Epoch
	key    string
	state  state
	exists bool
}

func newOracle() *oracle {
	return &oracle{origins: map[string]*origin{}, results: map[sheaf.Epoch]result{}, sealed: map[sheaf.Epoch]bool{}}
}

func (o *oracle) add(x *origin) *origin {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.origins[x.name] = x
	return x
}

func (o *oracle) origin(name string) *origin {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.origins[name]
}

// passing lists the sources that were attached for a moment, by the beginning of their names.
func (o *oracle) passing(begin string) (names []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, x := range o.origins {
		if x.passing && strings.HasPrefix(name, begin) {
			names = append(names, name)
		}
	}
	return names
}

// emitted takes a result, and compares it with an earlier one of the same epoch (I6).
func (o *oracle) emitted(r result) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	old, again := o.results[r.Epoch]
	if again && (!maps.Equal(old.Value.ByKey, r.Value.ByKey) || !maps.Equal(old.Cuts, r.Cuts)) {
		return fmt.Errorf("epoch %d was emitted as %v at %v, and then as %v at %v", r.Epoch, old.Value, old.Cuts, r.Value, r.Cuts)
	}
	o.results[r.Epoch] = r
	return nil
}

// check compares all results and sealed reads with plain programs.
func (o *oracle) check() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, e := range slices.Sorted(maps.Keys(o.results)) {
		if err := o.checkResult(o.results[e]); err != nil {
			return fmt.Errorf("epoch %d at %v: %w", e, o.results[e].Cuts, err)
		}
	}
	for e := range o.sealed {
		if _, emitted := o.results[e]; !emitted {
			return fmt.Errorf("epoch %d was sealed, but never emitted", e)
		}
	}
	for _, r := range o.reads {
		if s, exists := o.results[r.epoch].Value.ByKey[r.key]; s != r.state || exists != r.exists {
			return fmt.Errorf("epoch %d has %+v (%v) for key %s, but a read had %+v (%v)", r.epoch, s, exists, r.key, r.state, r.exists)
		}
	}
	return nil
}

// checkResult checks that a result holds exactly the events up to its cuts (I5), and of plain producers at least the sealed ones.
func (o *oracle) checkResult(r result) error {
	for key := range r.Value.ByKey {
		if name, _, _ := strings.Cut(key, "/"); o.origins[name] == nil {
			return fmt.Errorf("no event has key %s", key)
		}
	}
	for _, x := range o.origins {
		for i := range keysPerOrigin {
			key := x.key(i)
			low, high := r.Cuts[x.name], r.Cuts[x.name]
			if x.plain {
				low, high = x.seen[key], x.length
				for e, n := range x.sealed {
					if e <= r.Epoch {
						low = max(low, n)
					}
				}
				for _, a := range x.answers {
					if a.key == key && a.epoch <= r.Epoch {
						low = max(low, a.n)
					}
				}
			}
			s, exists := r.Value.ByKey[key]
			at, found := x.find(key, s, exists, low, high)
			if !found {
				return fmt.Errorf("key %s is %+v (%v), which is no state of events %d to %d: %+v", key, s, exists, low, high, x.points[key])
			}
			if x.plain {
				x.seen[key] = at
			}
		}
	}
	return nil
}

// newestResult returns the result of the newest emitted epoch; a zero result if there is none. The caller holds the lock, or nothing runs.
func (o *oracle) newestResult() (newest result) {
	for _, r := range o.results {
		if r.Epoch >= newest.Epoch {
			newest = r
		}
	}
	return newest
}

// complete reports whether the newest result holds all events of sources and resumable producers.
func (o *oracle) complete() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	newest := o.newestResult()
	for _, x := range o.origins {
		if !x.plain && !x.passing && newest.Cuts[x.name] != x.length {
			return false
		}
	}
	return true
}

// live checks the live state of a key, which must hold at least the events up to a position.
func (o *oracle) live(x *origin, key string, low uint64, s state, exists bool) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, found := x.find(key, s.counted(), exists, low, x.length); !found {
		return fmt.Errorf("get %s is %+v (%v), which is no state of events %d to %d: %+v", key, s, exists, low, x.length, x.points[key])
	}
	return nil
}

// sends records that the first n events of a plain producer may be applied.
func (o *oracle) sends(x *origin, n uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	x.length = n
}

// sent records that Send has taken the first n events.
func (o *oracle) sent(x *origin, n uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	x.taken = max(x.taken, n)
}

// newest reports whether no event behind the n-th was sent before.
func (o *oracle) newest(x *origin, n uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return n >= x.taken
}

// flushed records that the first n events were sealed when an epoch was the newest.
func (o *oracle) flushed(x *origin, n uint64, e sheaf.Epoch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	x.sealed[e] = max(x.sealed[e], n)
	o.sealed[e] = true
}

// answered checks the answer to an event, and records that the event was sealed when an epoch was the newest.
func (o *oracle) answered(x *origin, e event, answer state, epoch sheaf.Epoch) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	x.answers = append(x.answers, answered{e.Key, e.N, epoch})
	o.sealed[epoch] = true
	if _, found := x.find(e.Key, answer, !e.Deletes, e.N, e.N); !found {
		return fmt.Errorf("event %d of key %s was answered with %+v, which is not the state behind it: %+v", e.N, e.Key, answer, x.points[e.Key])
	}
	return nil
}

// closed records that everything that the plain producers of a process had taken was sealed when an
// epoch was the newest.
func (o *oracle) closed(process string, e sheaf.Epoch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, x := range o.origins {
		if x.plain && strings.HasPrefix(name, process+".") {
			x.sealed[e] = max(x.sealed[e], x.taken)
		}
	}
}

// newestSealed returns the newest epoch that a flush, an answer or a read has shown.
func (o *oracle) newestSealed() (newest sheaf.Epoch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for e := range o.sealed {
		newest = max(newest, e)
	}
	return newest
}

func (o *oracle) readSealed(r sealedRead) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reads = append(o.reads, r)
	o.sealed[r.epoch] = true
}
