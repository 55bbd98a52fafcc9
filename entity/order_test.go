package entity

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

var recordOrder = flag.Bool("order.record", false, "write testdata/order.txt anew")

// movesOfSeed is the length of a sequence of commands, wake-ups, outcomes and orders.
const movesOfSeed = 150

// eachList calls a function with the list that each turn of a seed leaves.
func eachList(t *testing.T, from, to uint64, use func(key string, list []pending.Stored)) {
	t.Helper()
	app := NewApp[boxes]("boxes", boxParts()...)
	for seed := from; seed < to; seed++ {
		w := newBoxWorld(t, &app, seed)
		w.afterTurn = use
		for range movesOfSeed {
			w.move()
		}
	}
}

// The order among items of equal time decides which command runs first, so programs rely on it.
func TestListsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	const file, seeds, seedsOfLine = "testdata/order.txt", 3000, 100
	var got []string
	for from := uint64(0); from < seeds; from += seedsOfLine {
		digest := xxh3.New()
		eachList(t, from, from+seedsOfLine, func(key string, list []pending.Stored) {
			_, _ = digest.WriteString(key) // a digest takes everything
			for _, x := range list {
				_, _ = digest.Write(pending.EncodeRow(x))
			}
		})
		got = append(got, fmt.Sprintf("seeds from %d: %016x", from, digest.Sum64()))
	}
	text := strings.Join(got, "\n") + "\n"
	if *recordOrder {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil || text != strings.ReplaceAll(string(want), "\r", "") {
		t.Errorf("the lists differ from %s (%v), in their order or in the bytes of an item:\n%s", file, err, text)
	}
}
