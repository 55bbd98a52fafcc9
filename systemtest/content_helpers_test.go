//go:build slow

package systemtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/vnode"
)

// tool is the writer of records that do not come from an instance.
var tool = vnode.Member{Instance: "tool"}

// content is a copy of all objects in a store.
type content map[string][]byte

func contentOf(t *testing.T, objects backend.Objects) content {
	t.Helper()
	all := content{}
	err := objects.List(t.Context(), "", func(key string, _ int64) bool {
		data, err := objects.Get(t.Context(), key, backend.Range{})
		if err != nil {
			t.Error(err)
		}
		all[key] = data
		return true
	})
	if err != nil {
		t.Error(err)
	}
	return all
}

// store creates another store with the same content.
func (c content) store(t *testing.T) *store {
	t.Helper()
	s := newStore(t)
	for key, data := range c {
		if err := s.objects.Create(t.Context(), key, data); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (c content) keys(prefix string) []string {
	var keys []string
	for key := range c {
		if strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func segmentsLeft(t *testing.T, s *store) []string { return contentOf(t, s.objects).keys("segment/") }

// verify reads everything that the store retains, and returns its newest record.
func verify(t *testing.T, objects backend.Objects) *ledger.Record {
	t.Helper()
	l, newest, err := ledger.OpenReader(t.Context(), objects)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.CheckEnd(t.Context(), newest); err != nil {
		t.Fatal(err)
	}
	retained := l.Retained(t.Context(), newest)
	_, err = ledger.Verify(t.Context(), objects, retained, func(fault error) { t.Fatal(fault) })
	if err != nil {
		t.Fatal(err)
	}
	return newest
}

// exported returns the sealed state of a record.
func exported[S any](t *testing.T, objects backend.Objects, rec *ledger.Record) map[string]S {
	t.Helper()
	got := map[string]S{}
	codec := sheaf.CBOR[S]()
	err := ledger.Export(t.Context(), objects, rec, func(_ vnode.ID, e vnode.Entry) error {
		var s S
		err := codec.Decode(e.Value, &s)
		got[string(e.Key)] = s
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// collectWith collects like a process that does nothing else.
func collectWith(t *testing.T, objects backend.Objects, retain, deletes int) (ledger.Collected, error) {
	t.Helper()
	l, _, err := ledger.OpenReader(t.Context(), objects)
	if err != nil {
		return ledger.Collected{}, err
	}
	retention := ledger.Retention{Records: retain, Step: 1}
	done, err := l.Collect(t.Context(), tool, retention, ledger.CollectorConfig{Deletes: deletes})
	return done, errors.Join(err, l.Close(t.Context()))
}

// unneeded returns the objects of records and segments that no kept record reaches.
func (s *store) unneeded() []string {
	s.t.Helper()
	o, needed := s.opened(), map[string]bool{}
	for rec, err := range o.Ledger.Retained(s.t.Context(), o.Newest) {
		needed[recordKey(valueOf(rec, err)(s.t).Seq)] = true
		for _, segment := range rec.Segments {
			needed[segment.Object()] = true
		}
	}
	stored := append(s.keys("ledger/0"), s.keys("segment/")...)
	return slices.DeleteFunc(stored, func(key string) bool { return needed[key] })
}

func recordKey(seq uint64) string { return fmt.Sprintf("ledger/%020d", seq) }

func newestOf(t *testing.T, objects backend.Objects) *ledger.Record {
	t.Helper()
	_, newest, err := ledger.OpenReader(t.Context(), objects)
	if err != nil {
		t.Fatal(err)
	}
	return newest
}
