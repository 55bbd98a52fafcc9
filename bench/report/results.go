package main

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// results holds the output of benchmarks, in the order in which they ran first.
type results struct {
	cpu  string // model of the processor
	rows []*row
}

// row holds the metrics of a benchmark, or of a part of it.
type row struct {
	benchmark, part string               // of BenchmarkLatency/idle/Get: "Latency" and "idle, Get"
	metrics         map[string][]float64 // values of all rounds, by unit
}

// read adds the output of a test binary.
func (r *results) read(output io.Reader) error {
	measured := regexp.MustCompile(`^Benchmark(\w+?)(?:/(\S+?))?(?:-\d+)?\s+\d+\s+(\S.*)$`)
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		if cpu, ok := strings.CutPrefix(lines.Text(), "cpu: "); ok {
			r.cpu = strings.TrimSpace(cpu)
		}
		m := measured.FindStringSubmatch(lines.Text())
		if m == nil {
			continue
		}
		into, fields := r.row(m[1], strings.NewReplacer("_", " ", "/", ", ").Replace(m[2])), strings.Fields(m[3])
		for i := 0; i+1 < len(fields); i += 2 {
			value, err := strconv.ParseFloat(fields[i], 64)
			if err != nil {
				return fmt.Errorf("read %q: %w", lines.Text(), err)
			}
			into.metrics[fields[i+1]] = append(into.metrics[fields[i+1]], value)
		}
	}
	return lines.Err()
}

func (r *results) row(benchmark, part string) *row {
	for _, have := range r.rows {
		if have.benchmark == benchmark && have.part == part {
			return have
		}
	}
	added := &row{benchmark, part, map[string][]float64{}}
	r.rows = append(r.rows, added)
	return added
}

// benchmarks returns the names of the benchmarks that have rows.
func (r *results) benchmarks() (names []string) {
	for _, have := range r.rows {
		if !slices.Contains(names, have.benchmark) {
			names = append(names, have.benchmark)
		}
	}
	return names
}

// of returns the rows of a benchmark.
func (r *results) of(benchmark string) (rows []*row) {
	for _, have := range r.rows {
		if have.benchmark == benchmark {
			rows = append(rows, have)
		}
	}
	return rows
}

// value returns the median of the rounds; of the longest times, it returns the longest.
func (r *row) value(unit string) (float64, bool) {
	values := slices.Sorted(slices.Values(r.metrics[unit]))
	if len(values) == 0 {
		return 0, false
	}
	if strings.Contains(unit, "-max-") || strings.Contains(unit, "-worst-") {
		return values[len(values)-1], true
	}
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2, true
}

// text returns a value with three digits, or more if it is large. It is a dash if there is none.
func (r *row) text(unit string) string {
	value, found := r.value(unit)
	switch {
	case !found:
		return "–"
	case value >= 100:
		return strconv.FormatFloat(value, 'f', 0, 64)
	default:
		return strconv.FormatFloat(value, 'g', 3, 64)
	}
}

// units returns the units of all metrics of some rows, sorted; the longest times come after the quantiles.
func units(rows []*row) (all []string) {
	for _, r := range rows {
		for unit := range r.metrics {
			if !slices.Contains(all, unit) {
				all = append(all, unit)
			}
		}
	}
	slices.SortFunc(all, func(a, b string) int {
		return cmp.Compare(strings.ReplaceAll(a, "-max-", "-~"), strings.ReplaceAll(b, "-max-", "-~"))
	})
	return all
}
