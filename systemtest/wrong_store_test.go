//go:build slow

package systemtest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// TestMemberWithATypoThatStartsFirstEnds: all members restart, and the first one seals into a new store until it meets the others.
func TestMemberWithATypoThatStartsFirstEnds(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		right, before := c.s, c.newcomers("n1")[0]
		sealEach(t, producer(t, before, "p"), 1)
		closeAll(t, before)
		c.s = newStore(t)
		typo := c.newcomers("n0")[0]
		sealEach(t, producer(t, typo, "p"), 5)
		quiet(time.Minute)
		c.s = right
		var started sync.WaitGroup
		others, errs := make([]*tallyInstance, 2), make([]error, 2)
		for i := range others {
			started.Go(func() { others[i], errs[i] = c.newcomer(t.Context(), fmt.Sprint("n", i+1)) })
		}
		started.Wait()
		quiet(5 * time.Second)
		if err := errors.Join(errs...); err != nil || !errors.As(typo.Err(), new(*sheaf.OtherStoreError)) {
			t.Fatalf("the member with the typo ended with %v and the others with %v, want an OtherStoreError and nil", typo.Err(), err)
		}
		sealEach(t, producer(t, others[0], "p"), 1)
		wantTallies(t, "in the right store", live(t, others[1]), map[string]int64{"a": 2})
	})
}

// TestEmptiedStoreIsNoticedWithinSeconds: one flush is acknowledged after the loss, and the program crashes a little later.
func TestEmptiedStoreIsNoticedWithinSeconds(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	for _, lost := range []string{"", "segment/", "ledger/"} {
		bubble(t, func(t *testing.T, s *store) {
			in := s.open(small(), tallies())
			p := producer(t, in, "p")
			want := sendTallies(t.Context(), t, p)
			flush(t, p)
			quiet(time.Second)
			s.lose(lost)
			sealEach(t, p, 1)
			want["a"] = 1
			quiet(6 * time.Second)
			s.crash(in)
			verify(t, s.objects)
			wantTallies(t, "after the loss of "+lost+"*", live(t, s.open(small(), tallies())), want)
		})
	}
}

// TestStoreThatMustExistIsNotBegun: neither a missing or empty directory is a store, nor what a refused start has left.
func TestStoreThatMustExistIsNotBegun(t *testing.T) {
	t.Parallel()
	empty, begun := t.TempDir(), t.TempDir()
	left, err := backend.Local(begun).Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	_, _, err = ledger.OpenLedger(t.Context(), left.Objects(), ledger.Identity{Capacity: 1})
	if err := errors.Join(err, left.Close()); err != nil {
		t.Fatal(err)
	}
	run := func(path string, must bool) error {
		state, err := backend.Parse(fmt.Appendf(nil, "[state]\nbackend = 'local'\npath = %q\nmust_exist = %t", path, must))
		if err != nil {
			t.Fatal(err)
		}
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, tallies())
		if err == nil {
			closeAll(t, in)
		}
		return err
	}
	for _, path := range []string{empty, filepath.Join(empty, "typo"), begun} {
		if err := run(path, true); !errors.Is(err, backend.ErrEmpty) || !strings.Contains(err.Error(), "must_exist") {
			t.Errorf("%s: got %v, want ErrEmpty with the name of the key", path, err)
		}
	}
	if files, err := os.ReadDir(empty); len(files) > 0 || err != nil {
		t.Errorf("the refusals left %v and %v", files, err)
	}
	if err := errors.Join(run(empty, false), run(empty, true)); err != nil {
		t.Errorf("after one start without the key: %v", err)
	}
}
