//go:build slow

package erasing_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
)

// change sets the state of a key, or deletes the key if it has no value.
type change struct{ Key, Value, Mail string }

type instance = sheaf.Instance[string, change, string]

var mails = sheaf.NewOutput[string]("mails")

// shop is an app with its store.
type shop struct {
	t      *testing.T
	ctx    context.Context
	dir    string // holds all its files
	cfg    sheaf.Config
	bucket backend.Objects // nil for a store in dir
	outlet sheaf.Outlet
	in     *instance

	down  atomic.Bool // the sink fails
	taken sync.Map    // the mails that it has
}

func inShop(t *testing.T, test func(*testing.T, *shop)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // for the timers of ended instances
		test(t, newShop(t, t.TempDir()))
	})
}

func newShop(t *testing.T, dir string) *shop {
	dir, err := filepath.EvalSymlinks(dir)
	must(t, err)
	s := &shop{t: t, ctx: t.Context(), dir: dir, cfg: sheaf.Config{State: backend.Local(filepath.Join(dir, "store"))}}
	s.cfg.State.VnodeCapacity = 6
	s.outlet = mails.To(sheaf.SinkFunc[string](func(_ context.Context, m sheaf.Messages[string]) error {
		if s.down.Load() {
			return errors.New("down")
		}
		for _, mail := range m.All {
			s.taken.Store(mail.Value, true)
		}
		return nil
	}))
	return s
}

// withTables lets a vnode keep only a few keys in memory.
func (s *shop) withTables() {
	s.cfg.State.Memory, s.cfg.State.CacheDir = 256<<20, filepath.Join(s.dir, "cache")
	s.ctx = storehook.WithTables(s.ctx, storehook.Tables{Tuning: cold.Tuning{Keys: 4}})
}

func update(t *sheaf.Turn, state *string, c change) error {
	sheaf.Answer(t, c.Value)
	if c.Mail != "" {
		mails.Emit(t, c.Mail)
	}
	*state = c.Value
	if c.Value == "" {
		t.Delete()
	}
	return nil
}

func (s *shop) open() *instance {
	s.t.Helper()
	in, err := sheaf.Open(s.ctx, s.cfg, sheaf.App[string, change, string]{
		Name: "shop", KeyOf: func(c change) string { return c.Key }, Update: update, Outputs: []sheaf.Outlet{s.outlet},
	})
	must(s.t, err)
	s.t.Cleanup(func() { crash(in) })
	s.in = in
	return in
}

func crash(in interface{ Close(context.Context) error }) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended)
}

func (s *shop) ask(c change) {
	s.t.Helper()
	_, err := sheaf.Ask[string](s.ctx, s.in, c)
	must(s.t, err)
}

func (s *shop) send(p *sheaf.Producer[string, change], c change) error {
	_, err := p.Send(s.ctx, c)
	return err
}

// mark returns a text that no compression but zstd's changes.
func mark(of ...any) string {
	sum := sha256.Sum256(fmt.Append(nil, of...))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

const others = 200

// fill stores the customers that stay, and one with marks in her key, her state and a mail.
func (s *shop) fill() {
	s.t.Helper()
	s.ask(change{mark("key"), mark("state"), mark("mail")})
	s.ask(change{Key: "moves", Value: mark("overwritten")})
	p, err := s.in.Producer(s.ctx, "desk")
	must(s.t, err)
	for n := range others {
		must(s.t, s.send(p, change{Key: fmt.Sprint(n), Value: fmt.Sprint("street ", n)}))
	}
	must(s.t, p.Close(s.ctx))
	for _, place := range places() {
		s.wantStored(place)
	}
}

func places() []string { return []string{"key", "state", "mail", "overwritten"} }

func (s *shop) forget() {
	s.t.Helper()
	s.ask(change{Key: mark("key")})
	s.ask(change{Key: "moves", Value: "elsewhere"})
}

func (s *shop) wantStored(place string) {
	s.t.Helper()
	if len(s.holders(mark(place))) == 0 {
		s.t.Fatalf("the search does not find the %s", place)
	}
}

func (s *shop) wantGone(places ...string) {
	s.t.Helper()
	for _, place := range places {
		if found := s.holders(mark(place)); len(found) > 0 {
			s.t.Errorf("the %s is still in %v", place, found)
		}
	}
}

func (s *shop) wantOthers() {
	s.t.Helper()
	for n := range others {
		s.wantState(fmt.Sprint(n), fmt.Sprint("street ", n))
	}
}

func (s *shop) wantState(key, want string) {
	s.t.Helper()
	if got, _, err := s.in.Get(s.ctx, key); err != nil || got != want {
		s.t.Fatalf("key %s: got %q and %v, want %q", key, got, err, want)
	}
}

// wantProblem checks the problem of erasing; an empty text stands for none.
func (s *shop) wantProblem(text string) {
	s.t.Helper()
	var got string
	for _, p := range s.in.Status().Problems {
		if p.Kind == api.ProblemErase || p.Kind == api.ProblemAdvice {
			got = p.Err.Error()
		}
	}
	if !strings.Contains(got, text) || text == "" && got != "" {
		s.t.Errorf("got the problem %q, want %q", got, text)
	}
}

// holders returns the objects and files with a text. On Linux it also reads those that have no name.
func (s *shop) holders(text string) (found []string) {
	unpack, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	must(s.t, err)
	defer unpack.Close()
	search := func(name string, data []byte) {
		has := bytes.Contains(data, []byte(text))
		for magic := []byte{0x28, 0xb5, 0x2f, 0xfd}; !has && bytes.Contains(data, magic); data = data[1:] {
			data = data[max(0, bytes.Index(data, magic)):]
			plain, _ := unpack.DecodeAll(data[:min(len(data), 1<<20)], nil) // what follows the frame is an error
			has = bytes.Contains(plain, []byte(text))
		}
		if has {
			found = append(found, strings.TrimPrefix(name, s.dir))
		}
	}
	must(s.t, filepath.WalkDir(s.dir, func(name string, _ fs.DirEntry, _ error) error {
		data, _ := os.ReadFile(name) // a folder, or a file that has just gone, holds nothing
		search(name, data)
		return nil
	}))
	open, _ := filepath.Glob("/proc/self/fd/*")
	for _, fd := range open {
		if name, _ := os.Readlink(fd); strings.HasPrefix(name, s.dir) && strings.HasSuffix(name, "(deleted)") {
			data, _ := os.ReadFile(fd)
			if still, _ := os.Readlink(fd); still == name { // or another test has got the number
				search(name, data)
			}
		}
	}
	if s.bucket != nil {
		must(s.t, s.bucket.List(s.ctx, "", func(key string, _ int64) bool {
			data, _ := s.bucket.Get(s.ctx, key, backend.Range{})
			search(key, data)
			return true
		}))
	}
	return found
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
