// Package contest has the rules that the comparisons with peers share: the order of the systems
// alternates, a ratio is taken within each round, and a peer is judged by its fastest variant.
package contest

import (
	"cmp"
	"slices"
	"testing"
)

// Order returns the systems in the order of a round. Every second round is reversed, so that no
// system always runs first, or always meets the unwritten pages of the same other system.
func Order[T any](round int, systems []T) []T {
	ordered := slices.Clone(systems)
	if round%2 == 1 {
		slices.Reverse(ordered)
	}
	return ordered
}

// Rounds holds the values of each metric, one for each round.
type Rounds map[string][]float64

// Add adds the value of the next round to a metric.
func (r Rounds) Add(metric string, value float64) { r[metric] = append(r[metric], value) }

// Compare adds the metric ratio: in each round, ours divided by the variant with the highest median.
// One variant serves for all rounds, since the best of each round would add noise in its favour.
// Without variants it adds nothing.
func (r Rounds) Compare(ratio, ours string, variants ...string) {
	if len(variants) == 0 {
		return
	}
	best := slices.MaxFunc(variants, func(a, b string) int {
		return cmp.Compare(r.Median(a), r.Median(b))
	})
	for round, value := range r[ours] {
		r.Add(ratio, value/r[best][round])
	}
}

// Median returns the middle value of a metric that was measured, or the mean of the middle two.
func (r Rounds) Median(metric string) float64 {
	sorted := slices.Sorted(slices.Values(r[metric]))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Spread adds the lowest and the highest round of a metric, if it has several.
func (r Rounds) Spread(metric string) {
	if values := r[metric]; len(values) > 1 {
		r.Add(metric+"-lowest", slices.Min(values))
		r.Add(metric+"-top", slices.Max(values))
	}
}

// Report reports the median of each metric.
func (r Rounds) Report(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for metric := range r {
		b.ReportMetric(r.Median(metric), metric)
	}
}
