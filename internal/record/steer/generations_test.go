package steer_test

import (
	"math/rand/v2"
	"testing"

	"github.com/sheaf-go/sheaf/internal/record/steer"
)

func TestNoNameRepeatsAGenerationAndTheListStaysShort(t *testing.T) {
	const read = steer.LogID(5000) // all the time
	var g steer.Generations
	used, dice := map[steer.Generation]bool{}, rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		log := steer.LogID(dice.IntN(1000))
		use := steer.Generation{Log: log, Number: g.Of(log)}
		if used[use] {
			t.Fatalf("%+v is used again", use)
		}
		used[use] = true
		g.Raise(log, []steer.LogID{read})
	}
	if g.Of(read) != 0 || len(g.Listed) > 257 {
		t.Errorf("the source in use has the generation %d, and %d are listed; want 0 and 257", g.Of(read), len(g.Listed))
	}
}
