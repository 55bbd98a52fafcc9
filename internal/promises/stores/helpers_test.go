//go:build slow

package stores_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// smallStore returns the configuration of a store with few objects.
func smallStore(dir string) sheaf.Config {
	c := sheaf.Config{State: backend.Local(dir)}
	c.State.VnodeCapacity = 4
	return c
}

// verifiedStore reads every object that a store retains, and returns its newest record.
func verifiedStore(t *testing.T, dir string) *ledger.Record {
	t.Helper()
	store, err := backend.Local(dir).OpenReader(t.Context())
	must(t, err)
	defer store.Close()
	l, newest, err := ledger.OpenReader(t.Context(), store.Objects())
	must(t, err)
	_, err = ledger.Verify(t.Context(), store.Objects(), l.Retained(t.Context(), newest), func(fault error) {
		t.Error(fault)
	})
	must(t, err)
	return newest
}

// rises reports whether the next start raises the format of a store.
func rises(t *testing.T, dir string) bool {
	t.Helper()
	return verifiedStore(t, dir).Identity.Format < layout.NewestFormat
}

func savepointOfTheRise() string { return layout.SavepointBefore(layout.NewestFormat) }

// scanned returns the sealed states.
func scanned[E, S any](t *testing.T, in *sheaf.Instance[string, E, S]) map[string]S {
	t.Helper()
	scan := in.Scan(t.Context())
	states := maps.Collect(scan.All())
	must(t, scan.Err())
	return states
}

// save writes what a sink has taken to a file, and load reads it.
func save[M any](t *testing.T, path string, s *sink[M]) {
	t.Helper()
	text, err := json.Marshal(s)
	must(t, err)
	must(t, os.WriteFile(path, append(text, '\n'), 0o666))
}

func load[M any](t *testing.T, path string, s *sink[M]) {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	must(t, json.Unmarshal(text, s))
}

// sortedText makes messages of several keys comparable, whose order is open.
func sortedText[M any](messages []M) (all []string) {
	for _, m := range messages {
		all = append(all, fmt.Sprint(m))
	}
	slices.Sort(all)
	return all
}
