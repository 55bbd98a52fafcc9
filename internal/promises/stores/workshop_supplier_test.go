//go:build slow

package stores_test

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const supplierFile = "supplier.json"

// supplier is the service that the workshop calls, once for each part. Before the restart it
// delivers only parts that are "stocked", and lets the other tries hang.
type supplier struct {
	t *testing.T

	mu        sync.Mutex        // guards the maps
	IDs       map[string]string // of the calls, by part
	Delivered map[string]int    // successful tries, by part
}

func newSupplier(t *testing.T) *supplier {
	return &supplier{t: t, IDs: map[string]string{}, Delivered: map[string]int{}}
}

// loadSupplier returns the supplier as it was at the crash.
func loadSupplier(t *testing.T, dir string) *supplier {
	text, err := os.ReadFile(filepath.Join(dir, supplierFile))
	must(t, err)
	s := newSupplier(t)
	must(t, json.Unmarshal(text, s))
	return s
}

func (s *supplier) save(dir string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text, err := json.MarshalIndent(s, "", "\t")
	must(s.t, err)
	must(s.t, os.WriteFile(filepath.Join(dir, supplierFile), text, 0o666))
}

func (s *supplier) serve(ctx context.Context, id string, c fetch) (string, error) {
	if !s.delivers(id, c.Part) {
		<-ctx.Done()
		return "", ctx.Err()
	}
	return strings.ToUpper(c.Part), nil
}

// note checks that the id of a try is that of its part, and of no other. The caller holds the mutex.
func (s *supplier) note(id, part string) {
	for known, knownID := range s.IDs {
		if (known == part) != (knownID == id) {
			s.t.Errorf("the call for %s has the id %s, and that for %s had %s", part, id, known, knownID)
		}
	}
	s.IDs[part] = id
}

// tried notes a try that the supplier never serves.
func (s *supplier) tried(id, part string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.note(id, part)
}

// delivers notes a try, and reports whether it succeeds.
func (s *supplier) delivers(id, part string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.note(id, part)
	if sinceBegin() < restart && !strings.HasPrefix(part, "stocked ") {
		return false
	}
	s.Delivered[part]++
	return true
}

// wantOpen checks which parts were tried and not delivered, and that none was delivered twice.
func (s *supplier) wantOpen(want ...string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	var open []string
	for _, part := range slices.Sorted(maps.Keys(s.IDs)) {
		switch n := s.Delivered[part]; {
		case n == 0:
			open = append(open, part)
		case n > 1:
			s.t.Errorf("%s was delivered %d times", part, n)
		}
	}
	if !slices.Equal(open, want) {
		s.t.Errorf("the open calls: got %q, want %q", open, want)
	}
}

// wantDelivered checks all parts that were delivered, in any order.
func (s *supplier) wantDelivered(parts []string) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	want := map[string]int{}
	for _, part := range parts {
		want[part] = 1
	}
	wantSame(s.t, "the deliveries", s.Delivered, want)
}

func (s *supplier) idOf(part string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.IDs[part]
}
