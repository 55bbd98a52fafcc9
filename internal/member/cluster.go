package member

import (
	"cmp"
	"context"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/remote/transport"
)

// clusterFor returns the cluster settings of an instance, with what other members compare; nil if it runs alone.
func clusterFor(
	ctx context.Context, cfg settings.Config, app *anyapp.App, program ledger.Program,
) (*api.ClusterConfig, error) {
	cluster, err := clusterOf(cfg, app.ID(), storehook.Transport(ctx, openTransport))
	if err != nil || cluster == nil {
		return nil, err
	}
	cluster.Types, cluster.Events = app.Types()
	cluster.Outputs = anyapp.OutputsID(program)
	return cluster, nil
}

// clusterOf returns the cluster settings of an instance; nil if it runs alone.
func clusterOf(cfg settings.Config, app string, open storehook.OpenTransport) (*api.ClusterConfig, error) {
	c := cfg.State
	cluster := c.Cluster.WithDefaults()
	all := &api.ClusterConfig{
		Name: cluster.Name, App: app, Transport: transportOf(cluster), Open: open,
		Placement: protocol.Placement{ByZone: cluster.Balance == backend.BalanceZone, Settle: settle, Patience: patience},
		Zone:      cluster.Zone, Weight: uint32(cluster.Weight), //nolint:gosec // validated
		Standby: cluster.Standby, QuickSuspicion: cluster.QuickSuspicion,
	}
	switch {
	case !settings.InCluster(c):
		return nil, nil
	case c.Discovery == backend.DiscoveryDynamic:
		return all, discover(cfg, all)
	}
	all.Members = settings.Members(c)
	all.Merger, all.Claim = cmp.Or(c.MergerInstance, all.Members[0].Instance), placement.ClaimOf(c)
	for _, m := range all.Members {
		all.Static = append(all.Static, m.Instance)
	}
	return all, nil
}

const (
	// settle is how long a planned move waits for more members to join or leave.
	settle = 500 * time.Millisecond
	// patience is how long a planned move waits for the new owners to load their vnodes. An owner that needs longer may
	// be unable to load them.
	patience = 10 * time.Minute
)

// discover sets the membership: that of the config if there is one, else gossip.
func discover(cfg settings.Config, all *api.ClusterConfig) error {
	c := cfg.State.Cluster.WithDefaults()
	if all.Membership = cfg.Membership; all.Membership != nil {
		return nil
	}
	m, err := remote.OpenGossip(remote.GossipConfig{
		Cluster: c.Name, Listen: c.Gossip.Listen, Advertise: c.Gossip.Advertise,
		Seeds: cfg.State.SeedPeers, KeyFile: c.Gossip.KeyFile,
		App: all.App, Capacity: cfg.State.Capacity(), Format: gossipFormat, Insecure: c.Insecure, Log: cfg.Log,
	})
	all.Membership = m
	return err
}

// gossipFormat is the wire format that gossip names. Gossip refuses a member that names another, so
// it stays when the format of frames rises: the hello of a connection then refuses an older member.
const gossipFormat = 7

func openTransport(cfg remote.TransportConfig) (remote.Transport, error) { return transport.New(cfg) }

func transportOf(c backend.Cluster) remote.TransportConfig {
	return remote.TransportConfig{
		Listen: c.Listen, Advertise: c.Advertise, Insecure: c.Insecure,
		Cert: c.TLS.Cert, Key: c.TLS.Key, CA: c.TLS.CA, CertName: c.TLS.Name,
		MaxFrame: int(c.Limits.Message), MaxQueue: int64(c.Limits.InFlight),
	}
}
