//go:build slow

package entity

import (
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/testkit/worktest"
)

var (
	recordOrder   = flag.Bool("order.record", false, "write testdata/order.txt anew")
	rotateShelves = flag.Int("order.shelves", 0, "with 1 or 2, each seed has shelves of another size")
)

// movesOfSeed is the length of a sequence of commands, wake-ups, outcomes and orders.
const movesOfSeed = 150

// eachList calls a function with the list that each turn of a seed leaves.
func eachList(t *testing.T, from, to uint64, hasLetters bool, shelf int, use func(key string, list []pending.Stored)) {
	t.Helper()
	app := NewApp[boxes]("boxes", boxParts()...)
	for seed := from; seed < to; seed++ {
		w := newBoxWorld(t, &app, seed)
		w.host.settings.TakesRejected = hasLetters
		w.host.settings.ShelfSize = shelf
		w.afterTurn = func(ended turnEnd) { use(ended.key, w.list(ended.key)) }
		for range movesOfSeed {
			w.move()
		}
	}
}

// The order among items of equal time decides which command runs first, so programs rely on it. It does not depend
// on which items are rows.
func TestListsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	const file, seeds, seedsOfLine = "testdata/order.txt", 3000, 100
	var got []string
	for from := uint64(0); from < seeds; from += seedsOfLine {
		digest := xxh3.New()
		shelf := []int{work.ShelfSize, 1, 2}[(len(got)+*rotateShelves)%3]
		eachList(t, from, from+seedsOfLine, from%(2*seedsOfLine) == 0, shelf, func(key string, list []pending.Stored) {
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

// The file has the first item in each place, as it was stored for these seeds.
func TestEachPlaceKeepsItsBytes(t *testing.T) {
	t.Parallel()
	firstIn := map[string]string{}
	eachList(t, 0, 1000, true, work.ShelfSize, func(_ string, list []pending.Stored) {
		for i := range list {
			if place := worktest.CaseOf(&list[i]); firstIn[place] == "" {
				firstIn[place] = hex.EncodeToString(pending.EncodeRow(list[i]))
			}
		}
	})

	places := worktest.Cases()
	golden, err := os.ReadFile("testdata/places.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(golden)) {
		name, want, _ := strings.Cut(strings.TrimSpace(line), " ")
		if got := firstIn[name]; got != want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, want)
		}
		places = slices.DeleteFunc(places, func(place string) bool { return place == name })
	}
	if len(places) > 0 {
		t.Errorf("no bytes are recorded for %v", places)
	}
}
