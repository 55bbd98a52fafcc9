package main_test

import (
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
)

// The sample configs are valid, and those of the three static members together own all vnodes.
func TestSampleConfigsAreValid(t *testing.T) {
	paths, err := filepath.Glob("configs/*.toml")
	if err != nil || len(paths) != 5 {
		t.Fatalf("configs: got %v, %v, want 5", paths, err)
	}
	var claims []placement.Claim
	for _, path := range paths {
		c, err := backend.Load(path)
		if err != nil {
			t.Errorf("%v", err)
			continue
		}
		if c.Discovery == backend.DiscoveryDynamic {
			if err := (sheaf.Config{State: c}).Validate(); err != nil {
				t.Errorf("%s: %v", path, err)
			}
			continue
		}
		if len(c.SeedPeers) != 2 {
			t.Errorf("%s: got peers %v, want two", path, c.SeedPeers)
		}
		if filepath.Base(path) != "tls.toml" {
			claims = append(claims, placement.ClaimOf(c))
		} else if c.Cluster.TLS == (backend.TLS{}) {
			t.Errorf("%s: got no TLS", path)
		}
	}
	if _, err := placement.ResolveClaims(256, claims); err != nil {
		t.Errorf("the members' vnodes: %v", err)
	}
}
