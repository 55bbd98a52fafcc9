//go:build slow

package bed_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// trace is the history of a schedule.
type trace struct {
	mu    sync.Mutex // guards the fields below
	lines []line
	wrong error // the first violation; nil if there is none
}

type line struct {
	at   time.Time
	text string
}

func (t *trace) traceAt(at time.Time, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, line{at, text})
}

func (t *trace) tracef(format string, args ...any) {
	t.traceAt(time.Now(), fmt.Sprintf(format, args...))
}

// failf records a violation.
func (t *trace) failf(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	t.tracef("WRONG: %v", err)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.wrong == nil {
		t.wrong = err
	}
}

func (t *trace) failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wrong != nil
}

// lasted returns the virtual time since the first line.
func (t *trace) lasted() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.lines[0].at)
}

func (t *trace) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := slices.Clone(t.lines)
	slices.SortStableFunc(all, func(x, y line) int { return x.at.Compare(y.at) })
	var out strings.Builder
	for _, l := range all {
		fmt.Fprintf(&out, "%s  %s\n", l.at.UTC().Format("04:05.000000"), l.text)
	}
	return out.String()
}

// counts shows what schedules have done.
type counts struct {
	mu    sync.Mutex // guards the fields below
	all   map[string]int
	pairs map[[2]string]int // schedules that had two features or operations
}

func (c *counts) count(what string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		c.all = map[string]int{}
	}
	c.all[what] += n
}

// most records the highest value of something whose name begins with "slowest".
func (c *counts) most(what string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		c.all = map[string]int{}
	}
	c.all[what] = max(c.all[what], n)
}

func (c *counts) add(o *counts) {
	o.mu.Lock()
	all, pairs := maps.Clone(o.all), maps.Clone(o.pairs)
	o.mu.Unlock()
	c.mu.Lock()
	if c.pairs == nil {
		c.pairs = map[[2]string]int{}
	}
	for pair, n := range pairs {
		c.pairs[pair] += n
	}
	c.mu.Unlock()
	for what, n := range all {
		if strings.HasPrefix(what, "slowest") {
			c.most(what, n)
		} else {
			c.count(what, n)
		}
	}
}

func (c *counts) summary() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprint(c.all)
}

// countPairs counts each pair of some names, and each name with itself.
func (c *counts) countPairs(names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pairs = map[[2]string]int{}
	for _, a := range names {
		for _, b := range names {
			c.pairs[[2]string{a, b}]++
		}
	}
}

// pairTable returns the counts of all pairs as a triangle, and the pairs that have none.
func (c *counts) pairTable(names []string) (table string, never []string) {
	var out strings.Builder
	for i, a := range names {
		fmt.Fprintf(&out, "%2d %-16s", i+1, a)
		for _, b := range names[:i+1] {
			n := c.pairs[[2]string{a, b}]
			if fmt.Fprintf(&out, "%4d", n); n == 0 {
				never = append(never, a+" + "+b)
			}
		}
		out.WriteString("\n")
	}
	fmt.Fprintf(&out, "%19s", "")
	for i := range names {
		fmt.Fprintf(&out, "%4d", i+1)
	}
	return out.String(), never
}
