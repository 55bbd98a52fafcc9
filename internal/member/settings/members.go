package settings

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/remote"
)

// Errors of a [Config] whose Membership contradicts its State.
var (
	ErrMembership = errors.New("a membership is for object_store with discovery = \"dynamic\" and without seed_peers")
	ErrNoSeeds    = errors.New("dynamic discovery needs seed_peers to gossip with, " +
		"of which one's own is enough, or a membership")
)

// checkMembers reports the problems with the members of a cluster that the config of one member shows.
func checkMembers(cfg Config) error {
	c := cfg.State
	dynamic := c.Backend == backend.KindObjectStore && c.Discovery == backend.DiscoveryDynamic
	switch {
	case cfg.Membership != nil && (!dynamic || len(c.SeedPeers) > 0):
		return fmt.Errorf("config: %w", ErrMembership)
	case dynamic && cfg.Membership == nil && len(c.SeedPeers) == 0:
		return fmt.Errorf("state.seed_peers: %w", ErrNoSeeds)
	case c.Backend != backend.KindObjectStore || dynamic:
		return nil
	}
	if len(Peers(c)) > 0 {
		return nil
	}
	if _, err := placement.ResolveClaims(c.Capacity(), []placement.Claim{placement.ClaimOf(c)}); err != nil {
		return fmt.Errorf("the only member must own all vnodes: %w", err)
	}
	return nil
}

// Members lists the members of a fixed list by id.
func Members(c backend.Config) []remote.Member {
	cluster := c.Cluster.WithDefaults()
	all := append(Peers(c), remote.Member{Instance: c.Instance(), Address: cmp.Or(cluster.Advertise, cluster.Listen)})
	slices.SortStableFunc(all, func(a, b remote.Member) int { return cmp.Compare(a.Instance, b.Instance) })
	return all
}

// Peers lists the seed peers without this instance.
func Peers(c backend.Config) []remote.Member {
	var out []remote.Member
	for _, s := range c.SeedPeers {
		if id, address, _ := strings.Cut(s, "="); id != c.Instance() {
			out = append(out, remote.Member{Instance: id, Address: address})
		}
	}
	return out
}

// InCluster reports whether an instance can connect to others: it has peers, discovers them, or has an address to
// listen on.
func InCluster(c backend.Config) bool {
	return c.Backend == backend.KindObjectStore &&
		(c.Discovery == backend.DiscoveryDynamic || len(Peers(c)) > 0 || c.Cluster.Listen != "" || c.Cluster.Advertise != "")
}
