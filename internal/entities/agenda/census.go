package agenda

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Census counts items. Its memory does not grow with their number.
type Census struct {
	now    time.Time
	groups map[groupName]*Group
	key    KeyCount // that of the last item, so far
	keys   best[KeyCount]
	oldest best[pending.Item]
}

type groupName struct {
	sort pending.Sort
	name string
}

// Group counts the items of one sort and type. Ages are those of [TimeOf].
type Group struct {
	Sort       pending.Sort `json:"sort"`
	Type       string       `json:"type"`
	Count      int64        `json:"count"`
	OverMinute int64        `json:"over_a_minute"`
	OverHour   int64        `json:"over_an_hour"`
	OverDay    int64        `json:"over_a_day"`
	First      time.Time    `json:"-"` // the earliest time of an item
}

// KeyCount is the number of items in one entity.
type KeyCount struct {
	Key   string `json:"key"`
	Count int64  `json:"count"`
}

// NewCensus returns a census that also keeps some of the fullest keys, and of the oldest items.
func NewCensus(now time.Time, keys, oldest int) *Census {
	return &Census{
		now: now, groups: map[groupName]*Group{},
		keys:   best[KeyCount]{most: keys, compare: fullerFirst},
		oldest: best[pending.Item]{most: oldest, compare: olderFirst},
	}
}

func fullerFirst(a, b KeyCount) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Key, b.Key))
}

func olderFirst(a, b pending.Item) int {
	return cmp.Or(TimeOf(&a).Compare(TimeOf(&b)), strings.Compare(a.Key, b.Key))
}

// Add counts an item. A step that has ended can only be among the oldest. The items of one key must
// follow each other.
func (c *Census) Add(x *pending.Item) {
	c.oldest.add(*x)
	sleeps := x.IsSleep() && x.Wait().Until > c.now.UnixMilli()
	if x.From == pending.EndedStep && !sleeps {
		return
	}
	name, at := groupName{x.Sort(), x.Type()}, TimeOf(x)
	g := c.groups[name]
	if g == nil {
		g = &Group{Sort: name.sort, Type: name.name, First: at}
		c.groups[name] = g
	}
	g.add(at, c.now.Sub(at))
	if x.Key != c.key.Key {
		c.endKey()
	}
	c.key = KeyCount{x.Key, c.key.Count + 1}
}

func (g *Group) add(at time.Time, age time.Duration) {
	g.Count++
	if at.Before(g.First) {
		g.First = at
	}
	if age > time.Minute {
		g.OverMinute++
	}
	if age > time.Hour {
		g.OverHour++
	}
	if age > 24*time.Hour {
		g.OverDay++
	}
}

func (c *Census) endKey() {
	if c.key.Count > 0 {
		c.keys.add(c.key)
	}
	c.key = KeyCount{}
}

// Groups returns the counts by sort and type.
func (c *Census) Groups() []*Group {
	return slices.SortedFunc(maps.Values(c.groups), func(a, b *Group) int {
		return cmp.Or(cmp.Compare(a.Sort, b.Sort), strings.Compare(a.Type, b.Type))
	})
}

// Keys returns the keys with the most items, the fullest first.
func (c *Census) Keys() []KeyCount {
	c.endKey()
	return c.keys.sorted()
}

// Oldest returns the oldest items, the oldest first.
func (c *Census) Oldest() []pending.Item { return c.oldest.sorted() }

// best keeps the first few values of an order, in at most twice their room.
type best[T any] struct {
	most    int
	compare func(a, b T) int
	all     []T
}

func (b *best[T]) add(value T) {
	b.all = append(b.all, value)
	if len(b.all)/2 >= b.most {
		b.sorted()
	}
}

func (b *best[T]) sorted() []T {
	slices.SortStableFunc(b.all, b.compare)
	b.all = b.all[:min(len(b.all), b.most)]
	return b.all
}
