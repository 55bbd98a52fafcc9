package conformance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

func putReplaces(t T, store backend.Objects) {
	for _, data := range []string{"one", "a longer two", ""} {
		if err := store.Put(t.Context(), "ledger/head", []byte(data)); err != nil {
			t.Fatalf("put %q: %v", data, err)
		}
		wantObject(t, store, "ledger/head", data)
	}
}

func putIsAtomic(t T, store backend.Objects) {
	put := func(i int) {
		if err := store.Put(t.Context(), "head", racerObject(i)); err != nil {
			t.Errorf("put: %v", err)
		}
	}
	put(0)
	together(8, func(i int) {
		for range 50 {
			if i%2 == 0 {
				put(i)
				continue
			}
			data, err := store.Get(t.Context(), "head", backend.Range{})
			if err != nil || len(data) == 0 || !bytes.Equal(data, racerObject(int(data[0]))) {
				t.Errorf("get while it is put: got %d bytes, %v, want a whole object", len(data), err)
				return
			}
		}
	})
}

func getRanges(t T, store backend.Objects) {
	create(t, store, "segment/1/a", "0123456789")
	for _, c := range []struct {
		part backend.Range
		want string
	}{
		{backend.Range{}, "0123456789"},
		{backend.Range{Size: 10}, "0123456789"},
		{backend.Range{Size: 1}, "0"},
		{backend.Range{Offset: 3, Size: 4}, "3456"},
		{backend.Range{Offset: 9, Size: 1}, "9"},
		{backend.Range{Offset: 4}, "456789"},
		{backend.Range{Offset: 10}, ""},
	} {
		got, err := store.Get(t.Context(), "segment/1/a", c.part)
		if err != nil || string(got) != c.want {
			t.Errorf("get %+v of 0123456789: got %q, %v, want %q", c.part, got, err, c.want)
		}
	}
}

func getPastEnd(t T, store backend.Objects) {
	create(t, store, "short", "0123456789")
	for _, part := range []backend.Range{
		{Size: 11},
		{Offset: 9, Size: 2},
		{Offset: 10, Size: 1},
		{Offset: 11},
		{Offset: 1 << 40, Size: 1 << 40},
		{Offset: 1, Size: 1<<63 - 1},
	} {
		if got, err := store.Get(t.Context(), "short", part); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("get %+v of 10 bytes: got %q, %v, want ErrUnexpectedEOF", part, got, err)
		}
	}
	for _, part := range []backend.Range{{Offset: -1}, {Size: -1}} {
		if _, err := store.Get(t.Context(), "short", part); err == nil {
			t.Errorf("get %+v: got no error", part)
		}
	}
}

func getAbsent(t T, store backend.Objects) {
	create(t, store, "a/b/c", "x")
	for _, key := range []string{"absent", "absent/too", "a", "a/b", "a/b/c/d", "a/b/cc"} {
		for _, part := range []backend.Range{{}, {Offset: 5, Size: 5}} {
			_, err := store.Get(t.Context(), key, part)
			if !errors.Is(err, backend.ErrNotFound) || !strings.Contains(err.Error(), key) {
				t.Errorf("get %s %+v: got %v, want ErrNotFound with the key", key, part, err)
			}
		}
	}
}

func deleteTwice(t T, store backend.Objects) {
	create(t, store, "a/b/c", "x")
	create(t, store, "a/b/d", "y")
	for _, key := range []string{"a/b/c", "a/b/c", "a/b", "a", "never", "never/was", "a/b/d/e"} {
		remove(t, store, key)
	}
	wantKeys(t, store, "", []string{"a/b/d"})
}

// deleteBesideCreate creates and deletes objects of one directory at the same time: a store on a file system must not
// lose a create to a delete that removes an empty directory. A server may refuse a create for a moment, but not for
// ever: MinIO answers AccessDenied (see github.com/redpanda-data/redpanda/issues/8388).
func deleteBesideCreate(t T, store backend.Objects) {
	together(8, func(i int) {
		for n := range 30 {
			key := fmt.Sprintf("segment/7/deep/%d-%d", i, n)
			err := store.Create(t.Context(), key, []byte(key))
			for begun := time.Now(); err != nil && !errors.Is(err, backend.ErrExists) && time.Since(begun) < 20*time.Second; {
				t.Logf("create %s beside deletes: %v; again", key, err)
				<-time.After(20 * time.Millisecond)
				err = store.Create(t.Context(), key, []byte(key))
			}
			if err != nil {
				t.Errorf("create %s beside deletes: %v", key, err)
				return
			}
			if got, err := store.Get(t.Context(), key, backend.Range{}); err != nil || string(got) != key {
				t.Errorf("get %s beside deletes: got %q, %v", key, got, err)
			}
			if err := store.Delete(t.Context(), key); err != nil {
				t.Errorf("delete %s: %v", key, err)
			}
		}
	})
	wantKeys(t, store, "", nil)
}

func listOrder(t T, store backend.Objects) {
	all := []string{
		"a", "a-b", "a.b", "a0", "aa/b", "aa/b-c", "aab", "b/c/d/e", "b/c0", "b/c1/a", "b0",
		"ledger/00000000000000000002", "ledger/00000000000000000010", "ledger/floor/1", "ledger/head",
	}
	slices.Sort(all)
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(len(all)) {
		create(t, store, all[i], strings.Repeat("x", i))
	}
	for _, prefix := range []string{
		"", "a", "a-", "aa", "aa/", "aa/b", "b/", "b/c", "b/c/", "b/c/d/e",
		"ledger/0", "ledger/floor/", "c", "b/x/y",
	} {
		var want []string
		for _, key := range all {
			if strings.HasPrefix(key, prefix) {
				want = append(want, key)
			}
		}
		wantKeys(t, store, prefix, want)
	}
	err := store.List(t.Context(), "", func(key string, size int64) bool {
		if want := slices.Index(all, key); size != int64(want) {
			t.Errorf("list: got size %d of %s, want %d", size, key, want)
		}
		return true
	})
	if err != nil {
		t.Errorf("list: %v", err)
	}
}

// readsFollowWrites asks the same questions before and after each write, so that a cache or a replica in
// front of the store would repeat an earlier answer.
func readsFollowWrites(t T, store backend.Objects) {
	wantAbsent := func(key string) {
		if _, err := store.Get(t.Context(), key, backend.Range{}); !errors.Is(err, backend.ErrNotFound) {
			t.Errorf("get %s: got %v, want ErrNotFound", key, err)
		}
	}
	for i := range 5 {
		key := fmt.Sprint("fresh/", i)
		wantAbsent(key)
		create(t, store, key, key)
		wantObject(t, store, key, key)
		remove(t, store, key)
		wantAbsent(key)
	}
}

// listsFollowWrites is readsFollowWrites for listings.
func listsFollowWrites(t T, store backend.Objects) {
	var all []string
	wantKeys(t, store, "fresh/", all)
	for i := range 5 {
		all = append(all, fmt.Sprint("fresh/", i))
		create(t, store, all[i], "x")
		wantKeys(t, store, "fresh/", all)
	}
	for len(all) > 0 {
		remove(t, store, all[0])
		all = all[1:]
		wantKeys(t, store, "fresh/", all)
	}
}

func listPages(t T, store backend.Objects) {
	const n = 2345
	want := make([]string, n)
	for i := range want {
		want[i] = fmt.Sprintf("many/%d/%05d", i/500, i)
	}
	together(8, func(worker int) {
		for i := worker; i < n; i += 8 {
			create(t, store, want[i], "x")
		}
	})
	wantKeys(t, store, "many/", want)
}

func listStops(t T, store backend.Objects) {
	for _, key := range []string{"s/1", "s/2", "s/3"} {
		create(t, store, key, key)
	}
	var got []string
	err := store.List(t.Context(), "s/", func(key string, _ int64) bool {
		got = append(got, key)
		return len(got) < 2
	})
	if want := []string{"s/1", "s/2"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("list stopped at the second key: got %v, %v, want %v", got, err, want)
	}
}

func emptyObject(t T, store backend.Objects) {
	if err := store.Create(t.Context(), "empty", nil); err != nil {
		t.Fatalf("create: %v", err)
	}
	if err := store.Create(t.Context(), "empty", []byte("x")); !errors.Is(err, backend.ErrExists) {
		t.Errorf("create over an empty object: got %v, want ErrExists", err)
	}
	wantObject(t, store, "empty", "")
	wantKeys(t, store, "", []string{"empty"})
}

// legalKeys tests plain keys, which every store accepts.
func legalKeys(t T, store backend.Objects) {
	all := []string{
		"abcdefghijklmnopqrstuvwxyz/ABCDEFGHIJKLMNOPQRSTUVWXYZ/0123456789",
		"ledger/00000000000000000007", "ledger/floor/1", "ledger/head", "user/demo.json",
		"probe/019c52a1-6d0e-7a53-9a39-1f2f3c5b7e11",
		"segment/00000000000000000003/node-0-019c52a1-6d0e-7a53-9a39-1f2f3c5b7e11",
		"punctuation/-_.=+@,;!'()~$&", "two  blanks", "dots..in/a.name", "100%", "%41", "__0x2f__", "con/nul.txt/com1/aux",
		strings.Repeat("long", 50),
		strings.Repeat("deep/", 40) + "end",
	}
	slices.Sort(all)
	for _, key := range all {
		create(t, store, key, key)
	}
	for _, key := range all {
		wantObject(t, store, key, key)
	}
	listed := keys(t, store, "")
	slices.Sort(listed) // some drivers escape keys that Sheaf never uses, and list them in the escaped order
	if !slices.Equal(listed, all) {
		t.Errorf("list: got %q, want %q", listed, all)
	}
	for _, key := range all {
		remove(t, store, key)
	}
	wantKeys(t, store, "", nil)
}

func bytesStayCallers(t T, store backend.Objects) {
	writes := map[string]func(context.Context, string, []byte) error{"create": store.Create, "put": store.Put}
	for name, write := range writes {
		data := []byte("as it was written")
		if err := write(t.Context(), name, data); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if string(data) != "as it was written" {
			t.Errorf("%s changed the caller's bytes to %q", name, data)
		}
		copy(data, "something else!!!")
		wantObject(t, store, name, "as it was written")
		got, err := store.Get(t.Context(), name, backend.Range{})
		if err != nil {
			t.Fatalf("get: %v", err)
		}
		clear(got)
		wantObject(t, store, name, "as it was written")
	}
}

func cancelled(t T, store backend.Objects) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := store.Create(ctx, "cancelled", []byte("x"))
	if !errors.Is(err, context.Canceled) || errors.Is(err, backend.ErrUnknown) {
		t.Errorf("create after cancel: got %v, want a plain context.Canceled", err)
	}
	if err := store.Put(ctx, "cancelled", []byte("x")); !errors.Is(err, context.Canceled) {
		t.Errorf("put after cancel: got %v, want context.Canceled", err)
	}
	if _, err := store.Get(ctx, "cancelled", backend.Range{}); !errors.Is(err, context.Canceled) {
		t.Errorf("get after cancel: got %v, want context.Canceled", err)
	}
	if err := store.Delete(ctx, "cancelled"); !errors.Is(err, context.Canceled) {
		t.Errorf("delete after cancel: got %v, want context.Canceled", err)
	}
	if err := store.List(ctx, "", func(string, int64) bool { return true }); !errors.Is(err, context.Canceled) {
		t.Errorf("list after cancel: got %v, want context.Canceled", err)
	}
	wantKeys(t, store, "", nil)
	cancelledUnderWay(t, store)
}

// cancelledUnderWay cancels creates while they run. A create that returns ErrUnknown may have landed, one with any
// other error has not, and no object is torn.
func cancelledUnderWay(t T, store backend.Objects) {
	data := bytes.Repeat([]byte("0123456789abcdef"), 1<<16)
	for i := range 20 {
		key := fmt.Sprintf("cancelled/%d", i)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- store.Create(ctx, key, data) }()
		cancel()
		err := <-done
		got, getErr := store.Get(t.Context(), key, backend.Range{})
		switch {
		case errors.Is(getErr, backend.ErrNotFound) && err != nil:
		case getErr == nil && bytes.Equal(got, data) && (err == nil || errors.Is(err, backend.ErrUnknown)):
		default:
			t.Errorf("create cancelled under way: got %v, and then %d bytes, %v", err, len(got), getErr)
		}
	}
}
