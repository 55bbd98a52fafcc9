package conformance

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/sheaf-go/sheaf/backend"
)

func createOnce(t T, store backend.Objects) {
	ctx := t.Context()
	create(t, store, "ledger/1", "first")
	if err := store.Create(ctx, "ledger/1", []byte("second")); !errors.Is(err, backend.ErrExists) {
		t.Errorf("create of a taken key: got %v, want ErrExists", err)
	} else if !strings.Contains(err.Error(), "ledger/1") {
		t.Errorf("create of a taken key: got %q, want an error that names it", err)
	}
	wantObject(t, store, "ledger/1", "first")
	remove(t, store, "ledger/1")
	create(t, store, "ledger/1", "third")
	wantObject(t, store, "ledger/1", "third")
}

// oneCreatorWins lets 28 goroutines create one key while 4 others read it.
func oneCreatorWins(t T, store backend.Objects) {
	for round := range 20 {
		key := fmt.Sprintf("race/%d", round)
		raceToCreate(t, store, key, 32, func(racer int) []byte {
			if racer%8 == 0 {
				readWhole(t, store, key)
				return nil
			}
			return racerObject(racer)
		})
	}
}

// raceToCreate lets racers create one key at the same time, each with its own object; a racer with a nil object creates
// nothing. Exactly one creator must win, and the key must hold its object.
func raceToCreate(t T, store backend.Objects, key string, racers int, object func(racer int) []byte) {
	t.Helper()
	var mu sync.Mutex // guards winners
	var winners [][]byte
	together(racers, func(racer int) {
		data := object(racer)
		if data == nil {
			return
		}
		switch err := store.Create(t.Context(), key, data); {
		case err == nil:
			mu.Lock()
			winners = append(winners, data)
			mu.Unlock()
		case !errors.Is(err, backend.ErrExists):
			t.Errorf("create %s: got %v, want success or ErrExists", key, err)
		}
	})
	if len(winners) != 1 {
		t.Fatalf("create %s: got %d winners, want one", key, len(winners))
	}
	if got, err := store.Get(t.Context(), key, backend.Range{}); err != nil || !bytes.Equal(got, winners[0]) {
		t.Errorf("get %s: got %d bytes, %v, want the winner's object", key, len(got), err)
	}
}

// readWhole reads a key while racers create it. The key must be absent, or hold one racer's whole object from then on.
func readWhole(t T, store backend.Objects, key string) {
	var seen []byte
	for range 50 {
		data, err := store.Get(t.Context(), key, backend.Range{})
		if errors.Is(err, backend.ErrNotFound) && seen == nil {
			continue
		}
		if err != nil {
			t.Errorf("get %s: %v", key, err)
			return
		}
		if len(data) == 0 || !bytes.Equal(data, racerObject(int(data[0]))) || seen != nil && !bytes.Equal(data, seen) {
			t.Errorf("get %s: got %d bytes that are no racer's object, or another than before", key, len(data))
			return
		}
		seen = data
	}
}

func racerObject(racer int) []byte { return bytes.Repeat([]byte{byte(racer)}, 4096+racer) }

func creatorsOfOneDirectory(t T, store backend.Objects) {
	together(32, func(i int) {
		key := fmt.Sprintf("new/directory/of/many/%02d", i)
		if err := store.Create(t.Context(), key, []byte(key)); err != nil {
			t.Errorf("create %s: %v", key, err)
		}
	})
	if got := keys(t, store, "new/"); len(got) != 32 {
		t.Errorf("list new/: got %d keys %v, want 32", len(got), got)
	}
}
