package lease

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

// Prefix begins the keys of a lease's objects.
const Prefix = "lease/"

// trialKey is what a holder writes to find out whether it still can.
const trialKey = Prefix + "trial"

// entry is an object of the lease; see the package's comment.
type entry struct {
	ID   string `json:"id"`
	Host string `json:"host"`
	Home string `json:"home,omitempty"`

	Caller   string `json:"caller,omitempty"`
	Closed   bool   `json:"closed,omitempty"`
	Complete bool   `json:"complete,omitempty"`
}

func (e entry) encode() []byte {
	text, _ := json.Marshal(e) // it has only strings and booleans
	return text
}

func keyOf(number uint64) string { return fmt.Sprintf("%s%020d", Prefix, number) }

// entries makes the requests to a place.
type entries struct {
	objects func() backend.Objects
	limit   time.Duration // of each request; 0 leaves that to the store
}

func (es entries) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if es.limit == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, es.limit)
}

// numbers lists the entries in ascending order.
func (es entries) numbers(ctx context.Context) (all []uint64, _ error) {
	ctx, cancel := es.bounded(ctx)
	defer cancel()
	err := es.objects().List(ctx, Prefix, func(key string, _ int64) bool {
		number, err := strconv.ParseUint(strings.TrimPrefix(key, Prefix), 10, 63)
		if err == nil && keyOf(number) == key {
			all = append(all, number)
		}
		return true
	})
	slices.Sort(all)
	return all, err
}

// read returns the zero entry for one that is damaged, which is then nobody's.
func (es entries) read(ctx context.Context, number uint64) (e entry, _ error) {
	ctx, cancel := es.bounded(ctx)
	defer cancel()
	text, err := es.objects().Get(ctx, keyOf(number), backend.Range{})
	if err != nil || json.Unmarshal(text, &e) != nil {
		return entry{}, err
	}
	return e, nil
}

// mostListings bounds the search for the highest entry. A winner may delete the one that a listing has shown.
const mostListings = 3

// highest returns the highest entry; the number 0 if there is none.
func (es entries) highest(ctx context.Context) (number uint64, e entry, err error) {
	for range mostListings {
		var all []uint64
		if all, err = es.numbers(ctx); err != nil || len(all) == 0 {
			return 0, entry{}, err
		}
		number = all[len(all)-1]
		if e, err = es.read(ctx, number); !errors.Is(err, backend.ErrNotFound) {
			break
		}
	}
	return number, e, err
}

func (es entries) put(ctx context.Context, key string, e entry) error {
	ctx, cancel := es.bounded(ctx)
	defer cancel()
	return es.objects().Put(ctx, key, e.encode())
}

// win creates an entry, and reports whether that has won its number.
func (es entries) win(ctx context.Context, number uint64, e entry) (bool, error) {
	creating, cancel := es.bounded(ctx)
	defer cancel()
	err := backend.CreateOnce(creating, es.objects(), keyOf(number), e.encode())
	if errors.Is(err, backend.ErrConflict) {
		return false, nil
	}
	if err != nil {
		return false, err
	}

	// The number may have been free only because a later winner has deleted it.
	all, err := es.numbers(ctx)
	if err != nil || len(all) == 0 || all[len(all)-1] != number {
		return false, err
	}
	es.delete(ctx, all[:len(all)-1])
	return true, nil
}

// deleteTime bounds the deletes of a winner, whose lease runs meanwhile.
const deleteTime = time.Second

// delete removes lower entries, the highest first: a newcomer that listens there learns that it has lost.
// Those that stay go with the next number.
func (es entries) delete(ctx context.Context, lower []uint64) {
	ctx, cancel := context.WithTimeout(ctx, deleteTime)
	defer cancel()
	for _, number := range slices.Backward(lower) {
		if es.objects().Delete(ctx, keyOf(number)) != nil {
			return
		}
	}
}
