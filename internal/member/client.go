package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/actors"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/member/settings"
)

// Dial validates an app and its config, and connects a client to their cluster.
func Dial(ctx context.Context, cfg settings.Config, a *anyapp.App) (Engine, error) {
	name := cmp.Or(cfg.State.InstanceID, "client")
	cfg.State = stateOfClient(cfg.State, name)
	if err := errors.Join(a.Validate(true), cfg.Validate(), checkSeeds(cfg.State)); err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	cfg = cfg.WithDefaults()
	a.SetDefaults()
	id, err := uuid.NewV7()
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	cluster := cfg.State.Cluster.WithDefaults()
	link := transportOf(cluster)
	link.Listen, link.Advertise = "", ""
	identity := a.Identity(cfg.State)
	types, events := a.Types()
	in, err := actors.Connect(ctx, actors.Config{
		App: a.Adapt(false, nil, nil), Identity: identity, Program: a.Program(identity),
		Instance: name + "-" + id.String(),
		Cluster: &api.ClusterConfig{
			Name: cluster.Name, Members: settings.Peers(cfg.State), Client: true,
			App: a.ID(), Types: types, Events: events, Transport: link, Open: storehook.Transport(ctx, openTransport),
		},
		Log: cfg.Log, Timeline: local.NewTimeline(cfg.Log), Limits: cfg.Limits(false),
		Requests: func() backend.Requests { return backend.Requests{} },
	})
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	return started{in}, nil
}

// stateOfClient returns the fields that a client reads. So it can share the config of a member, even with that
// member's id.
func stateOfClient(c backend.Config, name string) backend.Config {
	out := backend.ObjectStore("mem://", name) // a client opens no store, so any valid one will do
	out.VnodeCapacity, out.SeedPeers = c.VnodeCapacity, c.SeedPeers
	out.Cluster = backend.Cluster{
		Name: c.Cluster.Name, Limits: c.Cluster.Limits, Insecure: c.Cluster.Insecure, TLS: c.Cluster.TLS,
	}
	hasOwnID := func(seed string) bool { return strings.HasPrefix(seed, out.InstanceID+"=") }
	for i := 0; slices.ContainsFunc(c.SeedPeers, hasOwnID); i++ {
		out.InstanceID = fmt.Sprint("client-", i) // a seed with the id of this instance would not be called
	}
	return out
}

// checkSeeds makes sure that a client knows at least one address to dial.
func checkSeeds(c backend.Config) error {
	if len(settings.Peers(c)) == 0 {
		return &backend.ConfigError{
			Key: "state.seed_peers", Value: fmt.Sprint(c.SeedPeers), Problem: "names nobody to call",
			Remedy: `name one or more members of the cluster, as "id=host:port"`,
		}
	}
	return nil
}
