package pending_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/queues"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// The command with a number is due at that time. Its sender and its watermark follow from it too.
func senderOf(n int64) string { return fmt.Sprint("Order/", n%3) }

func watermarkOf(n int64) int64 { return n * (n % 7 / 6) }

func queued(n int64) pending.Stored {
	w := pending.Wait{Sender: senderOf(n), Extension: pending.Extension{Lead: queues.Lead{At: watermarkOf(n)}}}
	h := pending.Head{Number: uint64(n), Wait: w.Encode()}
	return pending.Stored{At: n, Since: n, From: pending.InQueue, Body: []byte("ab"), Head: h.Append(nil)}
}

// modelledQueue has the items of a queue, and the numbers of the commands that these should stand for.
type modelledQueue struct {
	items   []pending.Stored
	numbers []int64
	last    int64
}

func (q *modelledQueue) push(b pending.Backlog) error {
	var previous pending.Stored
	if len(q.items) > 0 {
		previous = q.items[len(q.items)-1]
	}
	q.last++
	stretch, joined, err := b.Push(previous, queued(q.last))
	if joined {
		q.items = q.items[:len(q.items)-1]
	}
	q.items = append(q.items, stretch)
	q.numbers = append(q.numbers, q.last)
	return err
}

// changeFirst runs the first command, or takes the first stretch apart in some way.
func (q *modelledQueue) changeFirst(b pending.Backlog, dice *rand.Rand) {
	first := q.items[0]
	own := q.numbers[:first.Count()]
	some := own[dice.IntN(len(own))]
	var parts []pending.Stored
	switch way := dice.IntN(4); {
	case !first.IsStretch():
		q.numbers = q.numbers[1:]
	case way == 0:
		parts = b.Pop(first, 2)
	case way == 1:
		parts = b.Extract(first, uint64(some))
	case way == 2:
		parts = b.Cut(first, some)
	default:
		parts = slices.Concat(b.Divide(first, func(sender string) bool { return sender == senderOf(some) }))
		rank := func(n int64) int { return int(min(1, (n+2*some)%3)) }
		slices.SortStableFunc(own, func(a, b int64) int { return rank(a) - rank(b) })
	}
	q.items = slices.Replace(q.items, 0, 1, parts...)
}

func (q *modelledQueue) check(t *testing.T) {
	t.Helper()
	rest := q.numbers
	for _, x := range q.items {
		own := rest[:x.Count()]
		rest = rest[x.Count():]
		got, want := []int64{x.At, x.Since}, []int64{own[0], own[0]}
		if x.IsStretch() {
			s, watermark := pending.ParseStretch(x.Body), int64(0)
			for _, n := range own {
				watermark = cmp.Or(watermark, watermarkOf(n))
			}
			got = append(got, s.LastAt, int64(s.Bytes), s.Watermark, s.MarkedSince)
			want = append(want, own[len(own)-1], int64(2*len(own)), watermark, watermark)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("the item of the commands %v has %v, want %v", own, got, want)
		}
	}
	if len(rest) > 0 {
		t.Fatalf("the commands %v are lost", rest)
	}
}

func TestStretchesDescribeTheirRowsThroughAllChanges(t *testing.T) {
	for seed := range uint64(20) {
		dice := rand.New(rand.NewPCG(seed, 0))
		var q modelledQueue
		var head *[]byte
		for q.last < 100 || len(q.items) > 0 {
			var err error
			head, err = pending.UseBacklog("Shop/1", head, nil, func(b pending.Backlog) error {
				if len(q.items) == 0 || q.last < 100 && dice.IntN(4) > 0 {
					return q.push(b)
				}
				q.changeFirst(b, dice)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			q.check(t)
		}
		if head != nil {
			t.Errorf("seed %d: an empty backlog has a head of %d bytes", seed, len(*head))
		}
	}
}
