//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	trees "github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/query"
)

// racks is the part of the app of entities that has collections: its log, its callers and its readers.
type racks struct {
	log       []entity.Event
	turns     map[string]int // that the log gives each rack
	followers int            // of each process
	asks      atomic.Int32   // that callers still make
	tears     atomic.Bool    // see letTear
	seen      atomic.Pointer[sightings]
}

// sightings is what the readers of all processes have seen. It outlasts each tool, except a copy of the
// store that is put back by hand.
type sightings struct {
	salts     sync.Map // by cursor
	bookmarks sync.Map // by the name of a follower: its [bookmark]
}

// bookmark is how far a follower has come.
type bookmark struct {
	cursor   string
	row      entity.Seq
	previous uint64 // what the next row must have
}

// drawRacks returns nil if collections are left out.
func drawRacks(r *pipeline) *racks {
	if leftOut("collections") {
		return nil
	}
	d := newDice(r.seed, 5)
	all := &racks{turns: map[string]int{}, followers: 3}
	all.seen.Store(new(sightings))
	all.asks.Store(10)
	if d.draw(30) == 0 {
		all.followers = 200
	}
	swarm := 12
	if d.draw(30) == 0 {
		swarm = 1000
	}
	for i := range 24 {
		id := oneOf(d, keptRack, trimmedRack, mortalRack)
		c := stow{Seed: uint64(d.draw(1 << 30)), Changes: 2 + d.draw(12), Deletes: id == mortalRack && d.draw(3) == 0}
		c.Nap = oneOf(d, 0, 0, 0, 0, 0, 400*time.Millisecond)
		if i == 10 {
			id, c = trimmedRack, stow{Seed: c.Seed, Timers: swarm}
		}
		all.log = append(all.log, entity.Telling(id, c))
		all.turns[id] += 1 + c.Timers
	}
	r.count("schedules with collections", 1)
	return all
}

type logged = entity.Item[entity.Seq, Volume]

// rackReader reads through an instance with any struct of kinds.
type rackReader interface {
	follow(ctx context.Context, id, cursor string) iter.Seq2[logged, error]
	readLog(ctx context.Context, id string, s entity.Span[entity.Seq]) iter.Seq2[logged, error]
	readIndex(ctx context.Context, id string) iter.Seq2[entity.Item[string, Volume], error]
	get(ctx context.Context, id string) (Rack, error)
	states(ctx context.Context, id string) iter.Seq2[*Rack, error]
	followIndex(ctx context.Context, id string) iter.Seq2[entity.Change[string, Volume], error]
	// strayPages returns by how many the stored pages exceed those that their entities count.
	strayPages(ctx context.Context) (int, error)
	// statesAt passes a pointer to the state of each entity in an epoch.
	statesAt(ctx context.Context, e sheaf.Epoch, each func(id string, state any)) error
	openMirror(ctx context.Context, e query.Engine) (*query.DB, error)
}

type readerOf[U any] struct{ in *entity.Instance[U] }

func (r readerOf[U]) follow(ctx context.Context, id, cursor string) iter.Seq2[logged, error] {
	return entity.Follow(ctx, r.in, rackLog, id, cursor)
}

func (r readerOf[U]) readLog(ctx context.Context, id string, s entity.Span[entity.Seq]) iter.Seq2[logged, error] {
	return entity.Read(ctx, r.in, rackLog, id, s)
}

func (r readerOf[U]) readIndex(ctx context.Context, id string) iter.Seq2[entity.Item[string, Volume], error] {
	return entity.Read(ctx, r.in, rackIndex, id, entity.Span[string]{})
}

func (r readerOf[U]) get(ctx context.Context, id string) (Rack, error) {
	return entity.Get[Rack](ctx, r.in, id)
}

func (r readerOf[U]) strayPages(ctx context.Context) (n int, err error) {
	scan := r.in.Scan(ctx)
	for key, s := range scan.All() {
		if trees.IsPage(key) {
			n++
		} else if s.Rows != nil {
			head, _ := trees.DecodeHead(*s.Rows)
			for _, tree := range head.Trees {
				n -= tree.Pages
			}
		}
	}
	return n, scan.Err()
}

// visitRacks starts the followers, the watchers and the caller of a process.
func (c *clerk) visitRacks() {
	all := c.r.racks
	if all == nil || c.trial || c.p.stray {
		return
	}
	seen := all.seen.Load()
	for i := range all.followers {
		c.r.beside.Go(func() { c.followRack(seen, i) })
	}
	for _, id := range []string{keptRack, trimmedRack, mortalRack, askedRack} {
		c.r.beside.Go(func() { c.watchRack(id) })
		c.r.beside.Go(func() { c.copyIndex(id) })
	}
	c.p.work.Go(func() {
		for c.p.running() && !c.isHealed() && all.asks.Add(-1) >= 0 {
			c.pause(c.p.ctx, 1500*time.Millisecond)
			c.askRack()
			c.readRack(seen)
		}
	})
}

// followRack continues where the same follower of the member's last process has stopped.
func (c *clerk) followRack(seen *sightings, number int) {
	name, id := fmt.Sprint(c.p.id, "/", number), []string{keptRack, trimmedRack, mortalRack}[number%3]
	stored, _ := seen.bookmarks.Load(name)
	at, _ := stored.(bookmark)
	c.bookmarks.Store(number, at)
	for ; c.p.running() && c.p.ctx.Err() == nil; c.pause(c.p.ctx, 500*time.Millisecond) {
		for x, err := range c.reader.follow(c.p.ctx, id, at.cursor) {
			switch {
			case errors.Is(err, entity.ErrGap):
				c.count("gaps", 1)
				if id == keptRack && c.returns.Load() == 0 {
					c.failf("%s got a gap after %+v, although the log has lost nothing", name, at)
				}
				at = bookmark{}
			case err != nil:
				c.checkReadError(err)
			default:
				c.sight(seen, x)
				at = c.advance(at, x)
			}
			seen.bookmarks.Store(name, at)
			c.bookmarks.Store(number, at)
			if c.draw(40) == 0 {
				c.pause(c.p.ctx, time.Second) // it stalls
			}
		}
	}
}

func (c *clerk) advance(at bookmark, x logged) bookmark {
	isNext := x.Key == at.row+1 || x.Key == at.row+2 && isLoose(at.row+1)
	if at.cursor != "" && (!isNext || x.Value.Previous != at.previous) {
		c.failf("a silent gap: %s got row %s, which follows %x, after %+v", c.p.name, x.Cursor, x.Value.Previous, at)
	}
	c.count("followed rows", 1)
	if isLoose(x.Key) {
		return bookmark{x.Cursor, x.Key, x.Value.Previous}
	}
	return bookmark{x.Cursor, x.Key, x.Value.Salt}
}

// sight checks that a cursor has one row for all readers, and for ever.
func (c *clerk) sight(seen *sightings, x logged) {
	salt := x.Value.saltIn(c.r.bank.releases.revision(c.settings.version))
	if first, _ := seen.salts.LoadOrStore(x.Cursor, salt); first != salt || salt == 0 {
		c.failf("a row has changed: %s read %s as %x of %+v, and it was %x", c.p.name, x.Cursor, salt, x.Value.Revised, first)
	}
}

func (c *clerk) checkReadError(err error) {
	c.p.tracef("%v", err)
	if errors.Is(err, trees.ErrDamaged) {
		c.failf("%s: %v", wrongRows, err)
	}
}

func (c *clerk) askRack() {
	ctx, cancel := context.WithTimeout(c.p.ctx, 15*time.Second)
	defer cancel()
	ask := mishandle{Work: stow{Seed: uint64(c.draw(1 << 30)), Changes: 16}}
	if c.draw(2) == 0 {
		ask.Way = oneOf(c.chance, mishandlings...)
	}
	if ask.Way == "time-out" && c.draw(8) > 0 { // it makes a schedule long
		ask.Way = "unfit state"
	}
	_, err := entity.Ask(ctx, c.shop, askedRack, ask)
	if err == nil && ask.Way != "" {
		c.failf("a turn has counted in spite of its %s", ask.Way)
	}
	if _, refused := errors.AsType[*sheaf.RefusedError](err); refused && ask.Way != "" {
		c.count("rows undone by "+ask.Way, 1)
	}
}

// readRack checks that the newest row is not older than a state that was read before.
func (c *clerk) readRack(seen *sightings) {
	ctx, cancel := context.WithTimeout(c.p.ctx, 5*time.Second)
	defer cancel()
	s, _ := c.reader.get(ctx, keptRack)
	for x, err := range c.reader.readLog(ctx, keptRack, entity.Span[entity.Seq]{Backward: true}) {
		if err != nil {
			c.checkReadError(err)
			return
		}
		c.sight(seen, x)
		if x.Value.Salt == s.Previous {
			return
		}
	}
	if s.Previous != 0 {
		c.failf("a row has changed: %s got a state with the row %x, which the log then lacked", c.p.name, s.Previous)
	}
}

// awaitRacks waits until all rows agree with their states, and the followers have had them.
func (r *pipeline) awaitRacks() {
	if r.racks == nil {
		return
	}
	r.awaitAtAClerk("the racks have their rows", (*clerk).compareRacks)
	if r.runRackTrials() {
		r.awaitAtAClerk("the racks have kept their rows", (*clerk).compareRacks)
	}
}

// awaitAtAClerk repeats a check on any member until it passes.
func (r *pipeline) awaitAtAClerk(what string, check func(*clerk, context.Context) error) {
	r.awaitNoError(what, func() error {
		members := r.shop.opened()
		if len(members) == 0 {
			return errors.New("no member runs")
		}
		ctx, cancel := context.WithTimeout(r.over, time.Minute)
		defer cancel()
		return check(oneOf(r.chance, members...).program.(*clerk), ctx)
	})
}

func (c *clerk) compareRacks(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for _, id := range []string{keptRack, trimmedRack, mortalRack, askedRack} {
		if err := c.compareRack(ctx, id); err != nil {
			return err
		}
	}
	n, err := c.reader.strayPages(ctx)
	if err == nil && n != 0 {
		c.failf("%d pages belong to no collection", n)
	}
	return err
}

func (c *clerk) compareRack(ctx context.Context, id string) error {
	s, err := c.reader.get(ctx, id)
	if err != nil && !errors.Is(err, entity.ErrNotFound) {
		return err
	}
	all := c.r.racks
	if (id == keptRack || id == trimmedRack) && s.Turns != all.turns[id] {
		return fmt.Errorf("rack %s has had %d turns, want %d", id, s.Turns, all.turns[id])
	}

	var got []uint64
	for x, err := range c.reader.readIndex(ctx, id) {
		if err != nil {
			return err
		}
		got = append(got, x.Value.Salt)
	}
	for x, err := range c.reader.readLog(ctx, id, entity.Span[entity.Seq]{}) {
		if err != nil {
			return err
		}
		c.sight(all.seen.Load(), x)
		got = append(got, x.Value.Salt)
	}
	if want := append(saltsFrom(s.Index, 0), saltsFrom(s.Log, 0)...); !slices.Equal(got, want) {
		return fmt.Errorf("%s: a reader finds %x on rack %s, want %x", wrongRows, got, id, want)
	}

	for i := 0; id == keptRack && i < all.followers; i += 3 {
		stored, _ := c.bookmarks.Load(i)
		if at, _ := stored.(bookmark); at.previous != s.Previous {
			return fmt.Errorf("follower %d of %s is at %+v, and lacks the row %x", i, c.p.name, at, s.Previous)
		}
	}
	return c.compareWatched(id, s)
}
