package member

import (
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/feed"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// FeedPlace says where the messages of a feed are, and how far they are read.
type FeedPlace struct {
	Config feed.Config
	Open   func(context.Context) (feed.Origin, error) // nil in the zero Feed
}

func (m *member) Follow(ctx context.Context, name string, from FeedPlace, decode any) (<-chan struct{}, error) {
	ended, err := m.attachFeed(ctx, name, from, decode)
	if err != nil {
		return nil, fmt.Errorf("follow output %q: %w", from.Config.Output, err)
	}
	return ended, nil
}

var errNoFeed = errors.New("the Feed is zero: use the method From or FromStore of the output")

func (m *member) attachFeed(ctx context.Context, name string, from FeedPlace, decode any) (<-chan struct{}, error) {
	if from.Open == nil {
		return nil, errNoFeed
	}
	origin, err := from.Open(ctx)
	if err != nil {
		return nil, err
	}
	origin.Objects = storehook.Apply(ctx, origin.Objects)
	var ended <-chan struct{}
	from.Config.SaysCaughtUp = m.clocked
	from.Config.Noted = func() uint64 { return m.journal.Claim(name) }
	f, err := feed.Open(ctx, origin, from.Config, m.newest().Identity, name)
	if err == nil {
		ended, err = m.Attach(ctx, name, m.app.Source(f, decode))
	}
	home := feed.Home{
		Self: m.Status().Member, Await: m.AwaitRecord, Objects: m.objects, Ledger: m.ledger,
		Standby: m.offered.Standby, Report: m.offered.Report,
	}
	if err == nil && !m.feeds.Add(f, home) {
		err = api.ErrClosed
	}
	if err != nil {
		return nil, errors.Join(err, origin.Close())
	}
	return ended, nil
}

func (m *member) Origin(ctx context.Context) (o feed.Origin, err error) {
	if m.inMemory() {
		o = feed.Origin{Objects: m.objects, Close: func() error { return nil }}
	} else {
		o, err = OpenOrigin(ctx, m.store.Config())
	}
	o.Running = m.AwaitRecord
	return o, err
}

// inMemory reports whether only this instance can reach its store.
func (m *member) inMemory() bool {
	_, onDisk := m.store.Config().LocalDir()
	return m.store.Near() && !onDisk
}

// OpenOrigin opens the store of the app whose feed is read.
func OpenOrigin(ctx context.Context, state backend.Config) (feed.Origin, error) {
	store, err := state.OpenBeside(ctx)
	if err != nil {
		return feed.Origin{}, fmt.Errorf("%w: name the store of the other app, and start that app first", err)
	}
	return feed.Origin{Objects: store.Objects(), Close: store.Close}, nil
}
