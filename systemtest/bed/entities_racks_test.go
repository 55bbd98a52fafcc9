//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// A rack has collections, and in its state a plain map for each. Every turn changes both, and compares
// them (I28). So the check holds in any order of commands, and whichever turns are undone.
//
// The rows are random beyond the seed. A turn that is repeated makes other ones, so whoever has read
// the first try finds out. entities_rack_readers_test.go has those readers.

// Rack has the salt of each of its rows.
type Rack struct {
	Turns    int
	Index    map[int]uint64 // by the number of the title
	Log      map[entity.Seq]uint64
	Previous uint64 // of the newest row of the log that is not loose
	Label    Label
	Unfit    unfitFlag
}

// Volume is a row.
type Volume struct {
	Revised
	Salt, Previous uint64
	Text           string
}

// Label is a row of which version 0 of a reversible schedule knows only the first field.
type Label struct{ All, Later int }

var (
	rackIndex = entity.NewCollection[Rack, string, Volume]("index")
	rackLog   = entity.NewCollection[Rack, entity.Seq, Volume]("log")
)

// The racks, by what may happen to them.
const (
	keptRack    = "kept"    // its log only grows
	trimmedRack = "trimmed" // its log is trimmed
	mortalRack  = "mortal"  // it is also deleted
	askedRack   = "asked"   // it gets only the commands of callers, most of which fail
)

// roomForRows stands for the limit of a vnode. A rack may have a quarter of it.
const roomForRows = 2 << 20

// isLoose reports whether a row of a log may be deleted.
func isLoose(n entity.Seq) bool { return n%5 == 0 }

// titleOf returns a key. Some are so long that a few rows make a high tree.
func titleOf(n int) string { return fmt.Sprintf("%02d%s", n, strings.Repeat("t", n%3*500)) }

// unfitFlag cannot be stored while it is set.
type unfitFlag bool

func (f unfitFlag) MarshalBinary() ([]byte, error) {
	if f {
		return nil, errRefused
	}
	return []byte{0}, nil
}

func (*unfitFlag) UnmarshalBinary([]byte) error { return nil }

// librarian is what the turns of racks know of their process.
type librarian struct {
	*world
	revision Revised
	relabel  func(*entity.Turn, *Rack) (right bool)
}

func (c *clerk) rackParts() []entity.Part {
	if c.r.racks == nil {
		return nil
	}
	version, releases := c.settings.version, c.r.bank.releases
	labels, relabel := laterLabels()
	if c.r.reversible && version == 0 {
		labels, relabel = firstLabels()
	}
	parts := []entity.Part{
		rackIndex.Part(), rackLog.Part(), labels, entity.Applies[stow](), entity.Answers[mishandle](),
		entity.Answers[hoard](), entity.Applies[dust](), entity.Applies[shelve](), entity.Answers[sign](),
		entity.Provide(librarian{c.world, releases.revision(version), relabel}),
	}
	for from := range version {
		if releases.converts(from) {
			parts = append(parts, stepFrom[Volume](from))
		}
	}
	return parts
}

func firstLabels() (entity.Part, func(*entity.Turn, *Rack) bool) {
	type Label struct{ All int }
	labels := entity.NewCollection[Rack, int, Label]("labels")
	return labels.Part(), func(t *entity.Turn, s *Rack) bool {
		old, _ := labels.Get(t, -1)
		labels.Put(t, -1, Label{old.All + 1})
		s.Label.All++
		return old.All+1 == s.Label.All
	}
}

func laterLabels() (entity.Part, func(*entity.Turn, *Rack) bool) {
	labels := entity.NewCollection[Rack, int, Label]("labels")
	return labels.Part(), func(t *entity.Turn, s *Rack) bool {
		old, _ := labels.Get(t, -1)
		right := old == s.Label
		s.Label = Label{old.All + 1, old.Later + 1}
		labels.Put(t, -1, s.Label)
		return right
	}
}

// stow changes some rows.
type stow struct {
	Seed    uint64
	Changes int
	Nap     time.Duration // halfway; the commands behind it then run in one round of wake-ups
	Timers  int           // each changes a row, and all are due at once
	Deletes bool
}

func (c stow) Apply(t *entity.Turn, s *Rack) error {
	l, d := entity.Use[librarian](t), newDice(c.Seed, 0)
	if s.Turns == 0 {
		s.Index, s.Log = map[int]uint64{}, map[entity.Seq]uint64{}
	}
	s.Turns++
	if !l.relabel(t, s) {
		l.trace.failf("%s: rack %s has another label than %+v", wrongRows, t.ID(), s.Label)
	}
	for i := range c.Changes {
		l.change(t, s, d)
		if i == c.Changes/2 && c.Nap > 0 {
			_ = t.Sleep(c.Nap) // nobody interrupts it
		}
	}
	if c.Changes > 1 {
		l.compare(t, s, d)
	}
	for i := range c.Timers {
		entity.SendAfter(t, 200*time.Millisecond, t.ID(), stow{Seed: c.Seed + uint64(i), Changes: 1})
	}
	if c.Deletes {
		t.Delete()
	}
	return nil
}

const wrongRows = "the rows differ from their map"

func (l librarian) change(t *entity.Turn, s *Rack, d *dice) {
	title := d.draw(30)
	v := Volume{Revised: l.revision, Salt: rand.Uint64() | 1, Previous: s.Previous}
	v.Text = strings.Repeat("v", oneOf(d, 0, 0, 0, 40, 40, 300, 900, oneOf(d, 900, 5000)))
	switch d.draw(12) {
	case 0, 1, 2, 3:
		rackIndex.Put(t, titleOf(title), v)
		s.Index[title] = v.Salt
	case 4:
		for key := range rackIndex.Range(t, entity.Span[string]{From: new(titleOf(title)), Before: new(titleOf(title + 3))}) {
			rackIndex.Delete(t, key)
		}
		maps.DeleteFunc(s.Index, func(n int, _ uint64) bool { return title <= n && n < title+3 })
	case 5:
		rackIndex.Trim(t, titleOf(title/3))
		maps.DeleteFunc(s.Index, func(n int, _ uint64) bool { return n < title/3 })
	case 6:
		rackLog.Delete(t, entity.Seq(title/5*5))
		delete(s.Log, entity.Seq(title/5*5))
	default:
		last := entity.Append(t, rackLog, v)
		s.Log[last] = v.Salt
		if !isLoose(last) {
			s.Previous = v.Salt
		}
		if first := last - entity.Seq(title); t.ID() != keptRack && title%4 == 0 {
			rackLog.Trim(t, first)
			maps.DeleteFunc(s.Log, func(n entity.Seq, _ uint64) bool { return n < first })
		}
	}
}

// compare reads a part of the rows, so that others stay cold.
func (l librarian) compare(t *entity.Turn, s *Rack, d *dice) {
	from, backward := d.draw(30), d.draw(2) == 0
	var got, want []uint64
	for _, v := range rackIndex.Range(t, entity.Span[string]{From: new(titleOf(from)), Backward: backward}) {
		got = append(got, v.saltIn(l.revision))
	}
	if backward {
		slices.Reverse(got)
	}
	want = saltsFrom(s.Index, from)

	v, _ := rackLog.Get(t, entity.Seq(from))
	got = append(got, v.saltIn(l.revision), uint64(rackIndex.Len(t)), uint64(rackLog.Len(t)))
	want = append(want, s.Log[entity.Seq(from)], uint64(len(s.Index)), uint64(len(s.Log)))
	if !slices.Equal(got, want) {
		l.trace.failf("%s: rack %s has %x, want %x", wrongRows, t.ID(), got, want)
	}
}

// saltIn returns 0 if the row has missed a step of migration, or has taken one twice.
func (v Volume) saltIn(r Revised) uint64 {
	if v.Revised != r {
		return 0
	}
	return v.Salt
}

func saltsFrom[K int | entity.Seq](all map[K]uint64, from K) (salts []uint64) {
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if key >= from {
			salts = append(salts, all[key])
		}
	}
	return salts
}

// mishandle changes some rows, and then fails in a way, unless that is empty.
type mishandle struct {
	Work stow
	Way  string
}

var mishandlings = []string{"error", "panic", "long reply", "unfit state", "time-out", "long key", "large row", "flood"}

func (c mishandle) Answer(t *entity.Turn, s *Rack) (reply string, err error) {
	err = c.Work.Apply(t, s)
	switch c.Way {
	case "error":
		err = errors.Join(err, errRefused)
	case "panic":
		panic(errRefused)
	case "long reply":
		reply = strings.Repeat("r", 1<<17)
	case "unfit state":
		s.Unfit = true
	case "time-out":
		select {
		case <-time.After(time.Minute):
		case <-entity.Use[librarian](t).over.Done():
		}
		err = errRefused
	case "long key":
		rackIndex.Put(t, strings.Repeat("k", 1025), Volume{})
	case "large row":
		entity.Append(t, rackLog, Volume{Text: strings.Repeat("v", 512<<10)})
	case "flood":
		for {
			entity.Append(t, rackLog, Volume{Text: strings.Repeat("v", 64<<10)})
		}
	}
	return reply, err
}
