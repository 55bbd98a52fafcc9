//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
)

const (
	keysPerKind = 2
	// lateness is how much older than the newest fact of its log a fact is at most, unless it straggles.
	lateness = 2 * time.Hour
	// mostGrace is the longest Grace that an operator sets.
	mostGrace = 4 * time.Hour
	forever   = math.MaxInt64
)

// logsBegin lies a day before the end of daylight saving time in Europe and North America, and before the start of the virtual clock.
var logsBegin = time.Date(1999, 10, 30, 0, 0, 0, 0, time.UTC)

// fact is an event of the apps of a [pipeline].
type fact struct {
	ID        uint64
	Key       string // its kind, a slash and a number
	At        int64  // in milliseconds; 0 for none. The facts of the logs differ in their times, unless they straggle.
	Also      string // a second key, or none
	Hops      int    // number of keys that pass it on before it reaches its own
	Refused   bool   // the update returns an error
	Blocks    bool   // it does so only when the schedule is over
	Garbled   bool   // its record cannot be decoded
	Drew      uint64 // by the try that has sent it; 0 for none
	Straggles bool   // it is older than the lateness allows, so it may be rejected as late
	Peeks     bool   // it only asks what its key holds
}

// keys returns the keys that get the fact next.
func (f fact) keys() []string {
	switch {
	case f.Hops > 0:
		return []string{fmt.Sprint(relays.name, "/", mix(f.ID, uint64(f.Hops))%3, "#1")}
	case f.Also != "" && f.Also != f.Key:
		return []string{f.Key, f.Also}
	}
	return []string{f.Key}
}

func (f fact) time() time.Time {
	if f.At == 0 {
		return time.Time{}
	}
	return time.UnixMilli(f.At).UTC()
}

// tally shows which facts were added, and how often.
type tally struct{ Count, Sum uint64 }

func (t *tally) add(f fact)       { t.merge(tally{1, mix(f.ID, 1)}) }
func (t *tally) merge(from tally) { t.Count, t.Sum = t.Count+from.Count, t.Sum+from.Sum }

func tallyOf(facts ...fact) (t tally) {
	for _, f := range facts {
		t.add(f)
	}
	return t
}

// row is a message of the apps of a [pipeline].
type row struct {
	Key   string
	What  string
	At    int64 // time at which it is due, without a grace; 0 for none
	Tally tally
	Try   try
}

// factLog is a log of facts, of which more and more exist.
type factLog struct {
	name   string
	pushed bool // a resumable producer sends it
	facts  []fact
}

// kindOf returns the kind of a key.
func (r *pipeline) kindOf(key string) *kind {
	name, _, _ := strings.Cut(key, "/")
	return r.kinds[slices.IndexFunc(r.kinds, func(k *kind) bool { return k.name == name })]
}

// keyFor returns the key that a number stands for, among those of the kinds that fit.
func (r *pipeline) keyFor(n uint64, fits func(*kind) bool) string {
	all := slices.DeleteFunc(slices.Clone(r.kinds), func(k *kind) bool { return k.apart || !fits(k) })
	key := fmt.Sprint(all[n%uint64(len(all))].name, "/", n>>32%keysPerKind)
	if key[0] == '#' {
		key += "#1" // in an app of entities, this would be a page of a collection
	}
	return key
}

func (r *pipeline) drawKey() string {
	return r.keyFor(mix(uint64(r.plan.draw(1<<30)), 1), func(*kind) bool { return true })
}

// writeLogs draws the facts. Each log covers about three days, and is out of order within the lateness.
func (r *pipeline) writeLogs() {
	const minutes = 3 * 24 * 60
	id, taken := uint64(0), map[int]bool{}
	for _, l := range r.logs {
		n := (60 + r.plan.draw(120)) / len(r.logs)
		for i := range n {
			minute := i*minutes/n + r.plan.draw(int(lateness/time.Minute))
			for taken[minute] {
				minute = i*minutes/n + r.plan.draw(int(lateness/time.Minute))
			}
			taken[minute] = true
			id++
			f := fact{ID: id, Key: r.drawKey(), At: logsBegin.Add(time.Duration(minute) * time.Minute).UnixMilli()}
			for _, shape := range r.shapes {
				shape(l, &f)
			}
			l.facts = append(l.facts, f)
		}
	}
}

// watermark returns a time up to which all rows are due once the logs are read, although these have not ended.
func (r *pipeline) watermark() int64 {
	least := int64(forever)
	for _, l := range r.logs {
		var newest int64
		for _, f := range l.facts {
			if !f.Garbled {
				newest = max(newest, f.At)
			}
		}
		least = min(least, newest)
	}
	return least - (lateness + 2*mostGrace + time.Minute).Milliseconds() // the second app waits for the grace of the first, and for its own
}

// await waits until a log has facts after a position, and returns them. It returns io.EOF at the end of the log.
func (l *factLog) await(ctx context.Context, r *pipeline, at uint64) (next []fact, err error) {
	ready := r.when(ctx.Done(), func() bool {
		next = l.facts[at:max(int(at), (len(l.facts)*r.released+99)/100)]
		return len(next) > 0 || int(at) == len(l.facts) && (r.ending || r.endsSoon) && !slices.ContainsFunc(r.holds, func(h func() bool) bool { return h() })
	})
	switch {
	case !ready:
		return nil, ctx.Err()
	case len(next) == 0:
		return nil, io.EOF
	}
	r.pause(ctx, r.gap)
	return next[:min(len(next), 1+r.draw(1+int(r.gap/(8*time.Millisecond))))], nil
}

// logSource is a log as a source, and its reader.
type logSource struct {
	*factLog
	r  *pipeline
	at uint64
}

func (s logSource) Log() string { return s.name }

func (s logSource) Open(_ context.Context, at uint64) (sheaf.Reader[fact], error) {
	s.at = at
	return &s, nil
}

func (s *logSource) Read(ctx context.Context, into []fact, _ []uint64) (int, error) {
	next, err := s.await(ctx, s.r, s.at)
	next = next[:min(len(next), len(into))]
	for i, f := range next {
		if s.at++; f.Garbled {
			return i, &sheaf.UndecodableError{Position: s.at, Data: fmt.Append(nil, f.ID), Err: errRefused}
		}
		into[i] = f
	}
	return len(next), err
}

func (*logSource) Close() error { return nil }
