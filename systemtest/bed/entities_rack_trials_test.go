//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	trees "github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/vnode"
)

// rackTrial is an extreme for collections. It runs once the faults are healed, on the store that the
// schedule's features and operations have left. Earlier, it would rightly fail the commands of the log.
type rackTrial struct {
	name   string
	rarity uint64 // one of so many successive seeds has it; a prime, since seeds choose settings too
	// run is repeated while it returns an error.
	run func(*clerk, context.Context) error
}

var rackTrials = []rackTrial{
	{"full vnodes", 19, (*clerk).fillVnode},
	{"throngs of followers", 53, (*clerk).followInAThrong},
	{"damaged rows", 7, (*clerk).damageRack},
	{"commands to pages", 5, (*clerk).tellPage},
}

// runRackTrials reports whether the seed has any.
func (r *pipeline) runRackTrials() (ran bool) {
	for i, trial := range rackTrials {
		if (r.seed+uint64(i))%trial.rarity == 0 {
			r.awaitAtAClerk("the racks stand "+trial.name, trial.run)
			r.count(trial.name, 1)
			ran = true
		}
	}
	return ran
}

// hoard adds some large rows, or deletes its rack. It replies with the rows that the rack had.
type hoard struct {
	Rows    int
	Deletes bool
}

const hoardedRow = 32 << 10

func (c hoard) Answer(t *entity.Turn, _ *Rack) (int, error) {
	had := rackLog.Len(t)
	for range c.Rows {
		entity.Append(t, rackLog, Volume{Text: strings.Repeat("v", hoardedRow)})
	}
	if c.Deletes {
		t.Delete()
	}
	return had, nil
}

// dust changes the state of a rack, and touches no row.
type dust struct{}

func (dust) Apply(_ *entity.Turn, s *Rack) error {
	s.Turns++
	return nil
}

// neighbours returns the ids of some racks of one vnode.
func (c *clerk) neighbours(n int) (ids []string) {
	for i := 0; len(ids) < n; i++ {
		id := fmt.Sprint("hoard", i)
		if vnode.Of(vnode.NewKeyOps[string]().Hash(entity.Key[Rack](id)), c.r.shop.vnodes) == 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// fillVnode lets more racks grow than their vnode has room for, though each stays within its own bound.
func (c *clerk) fillVnode(ctx context.Context) error {
	const share = roomForRows / 8 / hoardedRow
	ids := c.neighbours(8)
	var full error
	for _, id := range ids {
		if _, full = entity.Ask(ctx, c.shop, id, hoard{Rows: share}); full != nil {
			break
		}
		c.pause(ctx, time.Second) // tables are measured in the background
	}
	if full == nil {
		c.failf("rows have taken all the room of their vnode")
	}
	if !errors.Is(full, sheaf.ErrTooLarge) {
		return full
	}

	// The vnode still commits, and deletions give its room back.
	if err := entity.Tell(ctx, c.shop, ids[len(ids)-1], dust{}); err != nil {
		return err
	}
	if err := c.deleteRacks(ctx, ids...); err != nil {
		return err
	}
	if _, err := entity.Ask(ctx, c.shop, ids[0], hoard{Rows: share}); err != nil {
		return err
	}
	return c.deleteRacks(ctx, ids[0])
}

func (c *clerk) deleteRacks(ctx context.Context, ids ...string) error {
	for _, id := range ids {
		if _, err := entity.Ask(ctx, c.shop, id, hoard{Deletes: true}); err != nil {
			return err
		}
	}
	return nil
}

// followInAThrong has 10,000 followers of a new log. A tenth stall at its first row until all others
// have had the last.
func (c *clerk) followInAThrong(ctx context.Context) error {
	const id, followers, last = "thronged", 10_000, 3
	all, following := errgroup.WithContext(ctx)
	var quick sync.WaitGroup
	quick.Add(followers - followers/10)
	for i := range followers {
		all.Go(func() error {
			if i%10 == 0 {
				return c.followUpTo(following, id, last, quick.Wait)
			}
			defer quick.Done()
			return c.followUpTo(following, id, last, func() {})
		})
	}
	all.Go(func() (err error) {
		for n := 0; n < last && err == nil; n++ {
			err = entity.Tell(following, c.shop, id, shelve{})
		}
		return err
	})
	if err := all.Wait(); err != nil {
		return err
	}
	return c.deleteRacks(ctx, id)
}

// shelve adds a small row.
type shelve struct{}

func (shelve) Apply(t *entity.Turn, _ *Rack) error {
	entity.Append(t, rackLog, Volume{})
	return nil
}

func (c *clerk) followUpTo(ctx context.Context, id string, last entity.Seq, afterEach func()) error {
	next := entity.Seq(1)
	for x, err := range c.reader.follow(ctx, id, "") {
		if err != nil {
			return err
		}
		if x.Key != next {
			c.failf("a silent gap: one of a throng got row %d, want %d", x.Key, next)
		}
		if next == last {
			return nil
		}
		next++
		afterEach()
	}
	return errors.New("a follower has ended without an error")
}

const tornRack = "torn"

// letTear makes each turn of the torn rack leave its rows malformed while a flag is set, and else whole.
// Checksums hide damage of the store from the tree, so it must come from the app, as with a bad import.
func letTear[U any](app *sheaf.App[string, entity.Event, entity.State[U]], all *racks) {
	garbage, update := bytes.Repeat([]byte{0xff}, 11), app.Update
	torn, keyOf := entity.Key[Rack](tornRack), app.KeyOf
	app.Update = func(t *sheaf.Turn, s *entity.State[U], e entity.Event) error {
		err := update(t, s, e)
		if err != nil || s.Rows == nil || keyOf(e) != torn {
			return err
		}
		head := bytes.TrimSuffix(*s.Rows, garbage)
		if all.tears.Load() {
			head = slices.Concat(head, garbage)
		}
		s.Rows = &head
		return nil
	}
}

// damageRack checks that malformed rows pass for empty neither in a turn nor in a read, and are kept.
func (c *clerk) damageRack(ctx context.Context) error {
	tear := func(tears bool) error {
		c.r.racks.tears.Store(tears)
		return entity.Tell(ctx, c.shop, tornRack, dust{})
	}
	if err := tear(false); err != nil {
		return err
	}
	had, err := entity.Ask(ctx, c.shop, tornRack, hoard{Rows: 2})
	if err := errors.Join(err, tear(true)); err != nil {
		return err
	}

	var readErr error
	for _, err := range c.reader.readLog(ctx, tornRack, entity.Span[entity.Seq]{}) {
		readErr = err
	}
	for _, err := range []error{readErr, entity.Tell(ctx, c.shop, tornRack, shelve{})} {
		if !strings.Contains(fmt.Sprint(err), trees.ErrDamaged.Error()) {
			return errors.Join(errors.New("the damage is not named"), err)
		}
	}

	if err := tear(false); err != nil {
		return err
	}
	left, err := entity.Ask(ctx, c.shop, tornRack, hoard{Deletes: true})
	if err == nil && left != had+2 {
		c.failf("%s: the torn rack has %d rows, want %d", wrongRows, left, had+2)
	}
	return err
}

// tellPage sends a command to the key of a page.
func (c *clerk) tellPage(ctx context.Context) error {
	var e entity.Event
	page := trees.PageKey(entity.Key[Rack](keptRack), 1)
	if err := e.UnmarshalJSON(fmt.Appendf(nil, `{"Entity": %q, "Command": "dust", "Fields": {}}`, page)); err != nil {
		return err
	}
	_, err := sheaf.Ask[sheaf.Ignored](ctx, c.shop, e)
	if !errors.Is(err, entity.ErrUnknownCommand) {
		return errors.Join(errors.New("a command to a page is not refused"), err)
	}
	return nil
}
