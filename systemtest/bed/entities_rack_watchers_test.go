//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Each process watches the racks at their owners. A rack's turns are random, so a state that was shown
// and then undone differs from the one that takes its place.

// watchedRacks has what the watchers of one process have got last, by the id of the rack.
type watchedRacks struct {
	last    sync.Map
	indexes sync.Map // the salts of a follower's copy, in the order of their keys
}

// glimpse tells the states of a rack apart. The zero value stands for no rack.
type glimpse struct {
	turns    int
	previous uint64
	stale    bool
}

func (r readerOf[U]) states(ctx context.Context, id string) iter.Seq2[*Rack, error] {
	return entity.States[Rack](ctx, r.in, id)
}

func (c *clerk) watchRack(id string) {
	var shown glimpse
	for s, err := range c.reader.states(c.p.ctx, id) {
		switch {
		case errors.Is(err, entity.ErrStale):
			c.count("stale watches", 1)
			c.watched.last.Store(id, glimpse{stale: true})
			continue
		case err != nil:
			return // the process has ended
		}

		var now glimpse
		if s != nil {
			now = glimpse{turns: s.Turns, previous: s.Previous}
		}
		wentBack := now.turns < shown.turns || now.turns == shown.turns && now != shown
		if wentBack && id != mortalRack {
			c.failf("%s has shown rack %s as %+v after %+v", c.p.name, id, now, shown)
		}
		shown = now
		c.count("watched states", 1)
		c.watched.last.Store(id, now)
		if c.draw(20) == 0 {
			c.pause(c.p.ctx, time.Second) // it stalls
		}
	}
}

func (r readerOf[U]) followIndex(ctx context.Context, id string) iter.Seq2[entity.Change[string, Volume], error] {
	return entity.FollowMap(ctx, r.in, rackIndex, id)
}

// copyIndex follows the map of a rack.
func (c *clerk) copyIndex(id string) {
	copied := map[string]uint64{}
	for change, err := range c.reader.followIndex(c.p.ctx, id) {
		if err != nil {
			c.checkReadError(err)
			c.watched.indexes.Delete(id)
			continue
		}
		for _, row := range change.Set {
			copied[row.Key] = row.Value.Salt
		}
		for _, key := range change.Removed {
			delete(copied, key)
		}
		var salts []uint64
		for _, key := range slices.Sorted(maps.Keys(copied)) {
			salts = append(salts, copied[key])
		}
		c.count("changes of maps", 1)
		c.watched.indexes.Store(id, salts)
		if c.draw(20) == 0 {
			c.pause(c.p.ctx, time.Second) // it stalls
		}
	}
}

// compareWatched checks that the watcher of a rack has its last state, and the follower its map.
func (c *clerk) compareWatched(id string, s Rack) error {
	got, _ := c.watched.last.Load(id)
	if want := (glimpse{turns: s.Turns, previous: s.Previous}); got != want {
		return fmt.Errorf("the watcher of rack %s on %s has %+v, want %+v", id, c.p.name, got, want)
	}
	stored, isCurrent := c.watched.indexes.Load(id)
	if got, _ := stored.([]uint64); !isCurrent || !slices.Equal(got, saltsFrom(s.Index, 0)) {
		return fmt.Errorf("the follower of the map of rack %s on %s has %x, want %x",
			id, c.p.name, got, saltsFrom(s.Index, 0))
	}
	return nil
}
