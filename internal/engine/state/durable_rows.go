package state

import (
	"context"
	"reflect"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/internal/tables/table"
)

// rowsRead makes one batch. It walks the tree between two turns. If it lacks pages, it reads them from
// the tables while the vnode goes on, and walks again. The batch is that of the last walk.
type rowsRead struct {
	*Reads
	owner   string
	request *rows.Request
	queue   *access.Queue // of the vnode

	at      moment
	written rows.Stretch // up to the moment, if the request has a place
	batch   rows.Batch
	lacks   []string
	tables  table.Stack
	found   map[string]rows.Node // what those tables have for some keys; nil for nothing

	// detached says that found also has all that the memory had of the entity at the moment.
	detached bool
}

func (rs *Reads) readRows(ctx context.Context, q wire.Query) (_ durable, _ moment, err error) {
	r := &rowsRead{Reads: rs, owner: string(q.Key), request: q.Durable, queue: rs.queues[q.Vnode]}
	for err == nil {
		if r.detached {
			err = r.walk(r.inTables)
		} else {
			_, err = rs.lookFor(ctx, q, func(s access.Slice) (looked, error) { return looked{}, r.look(s) })
		}
		if err != nil {
			break
		}
		if len(r.lacks) == 0 {
			return durable{batch: r.batch}, r.at, nil
		}
		err = rs.readTables(ctx, q.Vnode, r.fetch)
	}
	return durable{}, moment{}, err
}

// look runs between two turns.
func (r *rowsRead) look(s access.Slice) error {
	var tables table.Stack
	if set := s.TableSet(); set != nil {
		tables = set.Tables()
	}

	if r.request.Since != nil {
		r.written = r.writtenSince(*r.request.Since)
	}

	// With other tables, what was found may be out of date. On a slow store that could happen again and
	// again, so the read then stays with this moment.
	if !slices.Equal(tables, r.tables) {
		r.tables = tables
		r.found = map[string]rows.Node{}
		if r.at.slice != nil {
			r.detach(s)
		}
	}
	r.at = r.momentOf(s, r.owner)

	return r.walk(func(key string) (rows.Node, bool) {
		hash, _ := r.types.hashKey(&key)
		if state, found := s.Get(hash, &key); found {
			return r.rowsOf(state), true
		}
		if len(tables) == 0 || s.Knows([]byte(key)) {
			return nil, true
		}
		return r.inTables(key)
	})
}

func (r *rowsRead) writtenSince(p rows.Place) rows.Stretch {
	hash, _ := r.types.hashKey(&r.owner)
	watches, life := &r.queue.Watches, r.process.Context() // the trail must not keep this read in memory
	return r.queue.Trails.Since(r.owner, p, func() bool {
		idleclock.Of(life).Wait(life) // one check serves all the time that a test skips
		return watches.Has(hash)
	})
}

// detach copies no page, since none ever changes. No walk leads to a tombstone, but a trail may, and the
// entity itself may be one.
func (r *rowsRead) detach(s access.Slice) {
	r.detached = true
	for key, state := range s.All {
		if string(rows.Owner(key)) == r.owner {
			r.found[string(key)] = r.rowsOf(state)
		}
	}
	for _, key := range append(r.written.Keys(r.owner), r.owner) {
		if _, inMemory := r.found[key]; !inMemory && s.Knows([]byte(key)) {
			r.found[key] = nil
		}
	}
}

func (r *rowsRead) inTables(key string) (rows.Node, bool) {
	n, known := r.found[key]
	return n, known
}

func (r *rowsRead) walk(lookup rows.LookupFunc) (err error) {
	head, known := lookup(r.owner)
	if !known {
		r.lacks = []string{r.owner}
		return nil
	}
	if r.request.Since != nil {
		r.batch, r.lacks, err = r.request.AnswerSince(r.owner, head, r.written, lookup)
	} else {
		r.batch, r.lacks, err = r.request.Answer(r.owner, head, lookup)
	}
	return err
}

func (r *rowsRead) fetch(ctx context.Context) error {
	keys := make([][]byte, len(r.lacks))
	for i, key := range r.lacks {
		keys[i] = []byte(key)
		r.found[key] = nil
	}
	return r.tables.Find(ctx, keys, func(i int, e *table.Entry) (err error) {
		if !e.Deleted {
			r.found[r.lacks[i]], err = r.decodeRows(r.state, e.Value)
		}
		return err
	})
}

func (rs *Reads) newState() any { return reflect.New(rs.types.stateType()).Interface() }

// rowsOf returns the head or the node in a state; nil if it has none.
func (rs *Reads) rowsOf(state any) []byte {
	if stored := *rs.types.rowsIn(state); stored != nil {
		return *stored
	}
	return nil
}

func (rs *Reads) decodeRows(codec stateCodec, stored []byte) ([]byte, error) {
	state := rs.newState()
	err := guarded(func() error { return codec.Decode(stored, state) })
	return rs.rowsOf(state), err
}
