// Package calendar computes the times of recurring schedules. It has no clock. All times are in
// milliseconds since 1970.
package calendar

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
	_ "time/tzdata" // a stored schedule may move to a member whose machine has no zones

	cron "github.com/netresearch/go-cron"

	"github.com/sheaf-go/sheaf/internal/base/zones"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Fault says what is wrong with a field of a [pending.Spec].
type Fault struct{ Field, Reason string }

// Rule is a valid [pending.Spec]. Many goroutines may use it at once.
type Rule struct {
	every  int64
	fields *cron.SpecSchedule // nil for an interval
	zone   *time.Location

	// last holds the newest *backlog: after an outage, many schedules ask the same. Each program
	// that imports a Rule would compile an atomic.Pointer again.
	last atomic.Value
}

// maxCached is the number of rules at which their cache begins anew.
const maxCached = 1 << 14

// cache saves each run the parser.
var cache = struct { //nolint:gochecknoglobals // it changes no result
	sync.RWMutex
	rules map[pending.Spec]*Rule
}{rules: map[pending.Spec]*Rule{}}

// Compile returns the rule of a spec, or else its fault.
func Compile(s pending.Spec) (*Rule, *Fault) {
	cache.RLock()
	r := cache.rules[s]
	cache.RUnlock()
	if r != nil {
		return r, nil
	}

	r, fault := parse(s)
	if fault != nil {
		return nil, fault
	}
	r.zone = zones.Find(cmp.Or(s.Zone, "UTC"))
	if r.zone == nil {
		const text = "is %.100q: want the IANA name of a zone, such as Europe/Berlin"
		return nil, &Fault{"Zone", fmt.Sprintf(text, s.Zone)}
	}

	cache.Lock()
	defer cache.Unlock()
	if len(cache.rules) >= maxCached {
		clear(cache.rules)
	}
	cache.rules[s] = r
	return r, nil
}

// parse returns a rule without its zone.
func parse(s pending.Spec) (*Rule, *Fault) {
	switch {
	case s.Cron != "" && s.Every != 0:
		return nil, &Fault{"Every", "is set, and so is Cron: set only one"}
	case s.Cron != "":
		fields, err := parseLine(s.Cron)
		if err != nil {
			return nil, &Fault{"Cron", fmt.Sprintf("is %.100q: %v", s.Cron, err)}
		}
		return &Rule{fields: fields}, nil
	case s.Every == 0:
		return nil, &Fault{"Cron", "is empty, and Every is 0: set one"}
	case s.Every < 0 || s.Every%time.Millisecond != 0:
		return nil, &Fault{"Every", fmt.Sprintf("is %v: want a positive number of whole milliseconds", s.Every)}
	}
	return &Rule{every: s.Every.Milliseconds()}, nil
}

// Time returns a time in the zone of the rule.
func (r *Rule) Time(at int64) time.Time { return time.UnixMilli(at).In(r.zone) }

// Next returns the first time after another. An interval counts from that one.
func (r *Rule) Next(after int64) int64 {
	if r.fields == nil {
		return after + r.every
	}
	return r.nextOfCron(after)
}
