//go:build slow

package bed_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/view"
)

// views gives one member of the first app a view, and keeps one with a filter in another process through all operations. Both have an index and a
// watcher. Whenever they are looked at, they hold exactly one sealed epoch, and after Sync none that is older than the call.
var views = feature{"views", func(r *pipeline) {
	s, member := r.first, oneOf(r.plan, r.first.members...)
	var inside, outside atomic.Pointer[viewer]
	r.programs = append(r.programs, func(j *job) {
		if j.p.id == member {
			r.beside.Go(func() { j.runView(&inside) })
		}
	})
	config := view.Config[string, holding]{Every: oneOf(r.plan, 0, 0, 5*time.Second), Filter: func(_ string, h holding) bool { return h.Tally.Count%3 != 1 }}
	r.beside.Go(func() {
		store := backendtest.NewFaults(s.slow(s.place), r.seed)
		for x := (&viewer{stage: s, who: "the view from outside", filter: config.Filter, faults: store}); r.over.Err() == nil; r.pause(r.over, time.Second) {
			if x.View, _ = openView(r.over, s, store, config); x.View != nil {
				x.run(r.over, &outside)
			}
		}
	})
	r.endings = append(r.endings, func() {
		want := r.expected()[s].states
		r.awaitNoError("the view of a member has the last states by itself", func() error { return inside.Load().shows(want) })
		r.awaitNoError("the view from outside has the last states", func() error { return outside.Load().shows(want) })
	})
}}

const watchedKey = "tally/0"

func openView[S any](ctx context.Context, s *stage, store backend.Objects, config view.Config[string, S]) (*view.View[string, S], error) {
	return view.Open(storehook.With(s.local.within(ctx), func(backend.Objects) backend.Objects { return store }), backend.Local(s.folder), config)
}

// runView keeps the view of a member, which its updates may read, until the process ends.
func (j *job) runView(shown *atomic.Pointer[viewer]) {
	for ; j.p.running(); j.pause(j.p.ctx, time.Second) {
		if v, err := view.Of(j.p.ctx, j.in, nil); err == nil {
			if j.view.Store(v); j.trial || j.processOf(j.p.id) != j.p {
				shown = new(atomic.Pointer[viewer])
			}
			(&viewer{View: v, stage: j.stage, who: "the view of " + j.p.name, filter: func(string, holding) bool { return true }}).run(j.p.ctx, shown)
		}
	}
}

// viewer is a program that uses a view.
type viewer struct {
	*view.View[string, holding]
	stage   *stage
	who     string
	filter  func(string, holding) bool
	faults  *backendtest.Faults // of a view from outside
	index   *view.Index[string, holding, uint64]
	watched atomic.Pointer[tally]
}

// byCount groups the keys by their numbers, and leaves one kind out.
func byCount(key string, h holding) (group string, rank uint64, in bool) {
	return key[strings.IndexByte(key, '/'):], h.Tally.Count, !strings.HasPrefix(key, "join/")
}

func (x *viewer) run(ctx context.Context, shown *atomic.Pointer[viewer]) {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer func() { _ = x.Close() }()
	x.index = view.NewIndex(x.View, byCount)
	watcher.Go(func() {
		for h := range x.Watch(ctx, watchedKey) {
			x.watched.Store(&h.Tally)
			x.stage.pause(ctx, 200*time.Millisecond)
		}
	})
	shown.Store(x)
	var synced backend.Objects // the files that the view is known to follow
	var checked *view.Snapshot[string, holding]
	for s := x.stage; ctx.Err() == nil; s.pause(ctx, 1500*time.Millisecond) {
		if files := s.place.objects(); !s.isHealed() && s.draw(2) == 0 && x.sync(ctx) {
			synced, checked = files, nil
		}
		if now := x.Snapshot(); synced == s.place.objects() && (checked == nil || now.Epoch() != checked.Epoch()) {
			if checked = now; !s.failed() {
				x.check(now, synced)
			}
		}
	}
}

// sync reports whether Sync has succeeded. The view must then have the epoch that was the newest before.
func (x *viewer) sync(ctx context.Context) bool {
	s, files := x.stage, x.stage.place.objects()
	if x.faults != nil && s.draw(8) == 0 {
		fault := x.faults.Add(backendtest.Rule{Rate: 0.3})
		defer x.faults.Remove(fault)
	}
	before := s.inspect(lifecycle.Moment{})
	if err := x.Sync(ctx); err != nil || before == nil || files != s.place.objects() {
		return false
	}
	now, after := x.Snapshot().Epoch(), s.inspect(lifecycle.Moment{})
	if after != nil && files == s.place.objects() && (now < before.Epoch || now > after.Epoch) {
		s.failf("%s is at epoch %d after Sync, and the store was at %d before and at %d after", x.who, now, before.Epoch, after.Epoch)
	}
	return true
}

// check compares a snapshot with its epoch in the store, if that is retained, and with the index.
func (x *viewer) check(now *view.Snapshot[string, holding], files backend.Objects) {
	s := x.stage
	rec := s.inspect(lifecycle.Moment{Epoch: now.Epoch()})
	if rec == nil || rec.Epoch != now.Epoch() {
		return
	}
	want, err := statesIn(files, rec, func(string, holding, bool) {})
	if err != nil || files != s.place.objects() {
		return // it was collected meanwhile
	}
	maps.DeleteFunc(want, func(key string, h holding) bool { return !x.filter(key, h) })
	got := maps.Collect(now.All())
	if !maps.EqualFunc(got, want, func(a, b holding) bool { a.Version = b.Version; return reflect.DeepEqual(a, b) }) || now.Len() != len(want) {
		s.failf("%s has at epoch %d\n%v, and the store has\n%v", x.who, now.Epoch(), got, want)
	}
	s.count("checked views", 1)
	listed := slices.DeleteFunc(slices.Collect(maps.Keys(want)), func(key string) bool { group, _, in := byCount(key, want[key]); return !in || group != "/0" })
	slices.SortFunc(listed, func(a, b string) int {
		return cmp.Or(cmp.Compare(want[a].Tally.Count, want[b].Tally.Count), cmp.Compare(a, b))
	})
	if paged, whole := x.pages(now.Epoch()); whole && !slices.Equal(paged, listed) {
		s.failf("the index of %s has %v at epoch %d, want %v", x.who, paged, now.Epoch(), listed)
	}
}

// pages returns the keys of one group of the index; false if a page is of another epoch.
func (x *viewer) pages(e sheaf.Epoch) (keys []string, whole bool) {
	for page := (view.Page[string, holding]{}); keys == nil || page.Next != ""; {
		var err error
		if page, err = x.index.Page("/0", page.Next, 2); err != nil {
			x.stage.failf("%s: %v", x.who, err)
		}
		if page.Epoch != e || len(page.Rows) == 0 {
			return keys, page.Epoch == e
		}
		for _, r := range page.Rows {
			keys = append(keys, r.Key)
		}
	}
	return keys, true
}

// shows returns an error unless the view and its watcher have the states of a plain program.
func (x *viewer) shows(all map[string]tally) error {
	if x == nil {
		return errors.New("no view is open")
	}
	got, want := map[string]tally{}, maps.Clone(all)
	maps.DeleteFunc(want, func(key string, t tally) bool { return !x.filter(key, holding{Tally: t}) })
	for key, h := range x.Snapshot().All() {
		got[key] = h.Tally
	}
	if watched := x.watched.Load(); !maps.Equal(got, want) || watched == nil || *watched != want[watchedKey] {
		return fmt.Errorf("%s has %v, and its watcher %v, want %v: %+v", x.who, got, watched, want, x.Status())
	}
	return nil
}
