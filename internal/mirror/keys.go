package mirror

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file has the table _sheaf_keys. For each key of the store, it lists the rows that came from that key, so a
// comparison finds those that have gone. With unsigned varints, and texts that follow their lengths, a list is:
//
//	text      the key, if the column has only its short form; otherwise empty
//	rows      each the number of its table, a text with its key in a collection, and a digest
//
// The row of an entity or a state has the digest 0, and the database compares it. So the usual change leaves the list
// as it is, and writes one page of the database instead of two. A page of a collection has hundreds of rows, of
// which a turn changes few, so these have digests.

// longestKey is the most bytes of a key, or of an id, that an index is given. PostgreSQL takes 2,704 in one entry.
const longestKey = 1000

// short returns a text that fits an index. A long one keeps its beginning, and differs from every other text.
func short[T string | []byte](text T) T {
	if len(text) <= longestKey {
		return text
	}
	return T(fmt.Sprintf("%s…%x", prefix(string(text), longestKey), sha256.Sum256([]byte(text))))
}

var errKeys = errors.New("the table _sheaf_keys is damaged")

// lists are those of some keys, by the whole key. They lack their first text.
type lists map[string][]byte

func (s *step) appendListed(list []byte, x mapping.Item) []byte {
	list = binary.AppendUvarint(list, s.layouts[x.Table].Number)
	list = varint.AppendText(list, x.Row)
	return binary.AppendUvarint(list, s.digest(x))
}

func (s *step) digest(x mapping.Item) uint64 {
	if !isCollection(x.Table) {
		return 0
	}
	return xxh3.HashSeed(x.Value, s.layouts[x.Table].Salt)
}

// rowName tells a row from all others.
type rowName struct {
	table *mapping.Table
	owner string
	row   string
}

// addListed adds the rows of a key's list, with their digests. It skips those of a table that was dropped.
func (s *step) addListed(to map[rowName]uint64, key string, list []byte) error {
	owner := s.ownerOf(key)
	for r := varint.NewReader(list); r.Len() > 0; {
		table := s.numbers[r.Uint()]
		row := r.Text()
		digest := r.Uint()
		if r.Failed() {
			return errKeys
		}
		if table != nil {
			to[rowName{table, owner, string(row)}] = digest
		}
	}
	return nil
}

func (s *step) ownerOf(key string) string {
	if s.program.Schema.HasEntities() {
		return rows.Owner(key)
	}
	return key
}

func (s *step) putList(ctx context.Context, v vnode.ID, key, list []byte) error {
	var long []byte
	if len(key) > longestKey {
		long = key
	}
	stored := make([]byte, 0, binary.MaxVarintLen32+len(long)+len(list))
	stored = varint.AppendText(stored, long)
	stored = append(stored, list...)
	return s.add(ctx, target{verb: upserts}, int64(v), keyColumn(key), stored)
}

func (s *step) deleteList(ctx context.Context, v vnode.ID, key []byte) error {
	return s.add(ctx, target{verb: deletes}, int64(v), keyColumn(key))
}

// keyColumn never returns nil, which would be NULL.
func keyColumn(key []byte) []byte {
	if key == nil {
		return []byte{}
	}
	return short(key)
}

// listsBefore returns the lists that an arrival replaces.
func (s *step) listsBefore(ctx context.Context, v vnode.ID, a arrival) (lists, error) {
	all := lists{}
	if !s.at.Filled.has(v) {
		return all, nil
	}
	ofVnode := "SELECT key, items FROM _sheaf_keys WHERE vnode = " + s.parameters(1, 1)
	if a.isWhole {
		return all, all.read(ctx, s.tx, ofVnode, int64(v))
	}

	keys := make([]any, 0, len(a.entries)+len(a.whole))
	for _, e := range a.entries {
		keys = append(keys, keyColumn(e.Key))
	}
	for entity := range a.whole {
		keys = append(keys, keyColumn([]byte(entity)))
		if err := s.readPages(ctx, all, ofVnode, v, entity); err != nil {
			return nil, err
		}
	}
	for len(keys) > 0 {
		n := chunkOf(len(keys), 1)
		args := slices.Concat([]any{int64(v)}, keys[:n])
		if err := all.read(ctx, s.tx, s.textOf(target{verb: selects}, n), args...); err != nil {
			return nil, err
		}
		keys = keys[n:]
	}
	return all, nil
}

// readPages adds the lists of an entity's pages.
func (s *step) readPages(ctx context.Context, into lists, ofVnode string, v vnode.ID, entity string) error {
	// The keys of the pages differ in their last digits. A short form may have less than they share.
	first := rows.PageKey(entity, 0)
	from := []byte(prefix(first[:len(first)-1], longestKey))
	before := slices.Clone(from)
	for before[len(before)-1] == 0xff {
		before = before[:len(before)-1]
	}
	before[len(before)-1]++

	near := lists{}
	text := ofVnode + " AND key >= " + s.parameters(2, 1) + " AND key < " + s.parameters(3, 1)
	if err := near.read(ctx, s.tx, text, int64(v), from, before); err != nil {
		return err
	}
	for key, list := range near {
		if rows.Owner(key) == entity {
			into[key] = list
		}
	}
	return nil
}

func (ls lists) read(ctx context.Context, tx *sql.Tx, text string, args ...any) error {
	found, err := tx.QueryContext(ctx, text, args...)
	if err != nil {
		return err
	}
	defer found.Close()

	var key string
	var stored sql.RawBytes
	for found.Next() {
		if err := found.Scan(&key, &stored); err != nil {
			return err
		}
		r := varint.NewReader(stored)
		if long := r.Text(); len(long) > 0 {
			key = string(long)
		}
		if r.Failed() {
			return errKeys
		}
		ls[key] = slices.Clone(r.Bytes(r.Len()))
	}
	return found.Err()
}
