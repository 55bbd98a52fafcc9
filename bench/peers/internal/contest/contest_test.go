package contest_test

import (
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/bench/peers/internal/contest"
)

func TestOrderAlternates(t *testing.T) {
	systems := []int{1, 2, 3}
	for round, want := range [][]int{{1, 2, 3}, {3, 2, 1}, {1, 2, 3}} {
		if got := contest.Order(round, systems); !slices.Equal(got, want) {
			t.Errorf("round %d: got %v, want %v", round, got, want)
		}
	}
}

func TestRatiosAreToTheFastestVariant(t *testing.T) {
	all := contest.Rounds{"ours": {8, 8, 6}, "plain": {1, 9, 1}, "tuned": {2, 4, 6}}
	all.Compare("ratio", "ours", "plain", "tuned")
	if got, want := all["ratio"], []float64{4, 2, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMedianOfTwoRoundsFavoursNeither(t *testing.T) {
	if got := (contest.Rounds{"ratio": {3, 1}}).Median("ratio"); got != 2 {
		t.Errorf("got %v, want 2", got)
	}
}
