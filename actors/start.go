package actors

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/instance"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// Config configures an instance.
type Config[K vnode.Key, E, S any] struct {
	App      vnode.App[K, E, S]
	Identity backend.Identity                        // identity of the store
	Program  backend.Program                         // its version and types enter the store when it begins a term
	Migrate  func(from int, state []byte) (S, error) // converts a state of an older version; nil: the codec reads it
	Store    backend.Objects
	Near     bool // see [backend.SegmentMeta]
	Instance string
	Events   vnode.Codec[E] // encodes events that are sent between instances
	Cluster  *ClusterConfig // nil: the instance runs alone

	Outlets []merger.Outlet // one for each output of the app, with its sink

	DeadLetter func(vnode.Rejected[E]) // nil: the program that sent the event gets a [RejectedError]
	Errors     []error                 // reasons of rejections that keep their identity on other instances
	Tries      int                     // how often an event that makes the app panic is applied before it is rejected

	TurnTimeout time.Duration // time after which an update or a wake-up is given up; 0 for none

	EventTime *protocol.EventTime // nil: wake-ups run by the machine's clock

	Epoch   time.Duration // time between the barriers of two epochs
	Timeout time.Duration // time allowed for sealing an epoch
	Retain  int           // number of records to keep
	Backlog int           // see [protocol.CoordinatorLimits]
	Limits  Limits

	BacklogBytes int64 // see [protocol.CoordinatorLimits]
	FeedHistory  int64

	History  time.Duration // see [protocol.CoordinatorLimits]
	PinEvery time.Duration
	PinsKept int

	Log      *zap.Logger
	Timeline *Timeline               // holds the steps of opening the store
	Requests func() backend.Requests // returns the requests made to the store so far
}

func (c *Config[K, E, S]) untyped() instance.Config {
	app := &instance.TypedApp[K, E, S]{Vnodes: c.App, Migrate: c.Migrate, Events: c.Events, DeadLetter: c.DeadLetter}
	return instance.Config{
		App:      instance.Adapt(app),
		Identity: c.Identity, Program: c.Program, Store: c.Store, Near: c.Near,
		Instance: c.Instance, Cluster: c.Cluster, Outlets: c.Outlets, Errors: c.Errors,
		Tries: c.Tries, TurnTimeout: c.TurnTimeout, EventTime: c.EventTime, Epoch: c.Epoch,
		Timeout: c.Timeout, Retain: c.Retain, Backlog: c.Backlog, Limits: c.Limits,
		BacklogBytes: c.BacklogBytes, FeedHistory: c.FeedHistory, History: c.History, PinEvery: c.PinEvery,
		PinsKept: c.PinsKept, Log: c.Log, Timeline: c.Timeline, Requests: c.Requests,
	}
}

// Start starts an instance on a store's ledger, whose newest record is newest. It returns once a record names this
// incarnation as a member and every vnode that it owns is restored, or with the error of ctx.
func Start[K vnode.Key, E, S any](
	ctx context.Context, cfg Config[K, E, S], ledger *backend.Ledger, newest *backend.Record,
) (*Instance[K, E, S], error) {
	running, err := instance.Start(ctx, cfg.untyped(), ledger, newest)
	if err != nil {
		return nil, err
	}
	return &Instance[K, E, S]{running}, nil
}

// Connect starts a client of a cluster: an instance without a store and without vnodes. It returns
// once a member has sent it the newest record, or with the error of ctx.
func Connect[K vnode.Key, E, S any](ctx context.Context, cfg Config[K, E, S]) (*Instance[K, E, S], error) {
	running, err := instance.Connect(ctx, cfg.untyped())
	if err != nil {
		return nil, err
	}
	return &Instance[K, E, S]{running}, nil
}
