package main

import "slices"

// headlines is the first section of the results, and the one that the README repeats.
const headlines = "Beside other systems"

const headlinesText = "Sheaf's rate divided by its peer's, on a local disk, in interleaved rounds. " +
	"Above 1, Sheaf is ahead.\n"

// headline says where the ratio of Sheaf to a peer is.
type headline struct{ name, benchmark, part, unit string }

// allHeadlines lists wins and losses, for entities first.
func allHeadlines() []headline {
	return []headline{
		{"commands of 64 callers, with the journal / Restate", "Durable", "commands, callers=64", "journal/restate"},
		{"sagas, 1,024 at once / Restate", "Sagas", "three calls, callers=1024", "sheaf/restate"},
		{"orders of 1 caller, with the journal / DBOS", "Durable", "orders, callers=1", "journal/dbos"},
		{"answers to 1 caller / SQLite", "Ask", "callers=1", "x-sqlite-group"},
		{"the same with the journal / SQLite", "Journal", "callers=1", "x-sqlite-group"},
		{"a counter / Flink", "Flink", "counter, hand", "x-flink"},
		{"Nexmark q7 with windows / Flink", "Flink", "q7, window", "x-flink"},
		{"a message for each event / Kafka Streams", "KafkaStreams", "events for a message=1", "x-streams"},
	}
}

// addHeadlines puts the headlines before the other rows. It returns false, and adds none, unless all
// were measured.
func (r *results) addHeadlines() bool {
	var rows []*row
	for _, h := range allHeadlines() {
		ratios := r.ratios(h)
		if len(ratios) == 0 {
			return false
		}
		rows = append(rows, &row{headlines, h.name, map[string][]float64{"ratio": ratios}})
	}
	r.rows = append(rows, r.rows...)
	return true
}

// ratios returns a copy of the values of a headline, one for each round.
func (r *results) ratios(h headline) []float64 {
	for _, have := range r.of(h.benchmark) {
		if have.part == h.part {
			return slices.Clone(have.metrics[h.unit])
		}
	}
	return nil
}
