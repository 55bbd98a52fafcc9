//go:build slow

package erasing_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestEraseLeavesNoMarkInAnyFile(t *testing.T) {
	for name, set := range map[string]func(*shop){
		"plain":       func(*shop) {},
		"tables":      (*shop).withTables,
		"journal":     func(s *shop) { s.cfg.State.Journal = true },
		"retain":      func(s *shop) { s.cfg.Retain = 10_000 },
		"history":     func(s *shop) { s.cfg.History, s.cfg.PinEvery = time.Hour, time.Second },
		"budget":      func(s *shop) { s.cfg.RecordsPerSecond = 0.1 },
		"rare epochs": func(s *shop) { s.cfg.Epoch = 24 * time.Hour },
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				set(s)
				s.open()
				s.fill()
				<-time.After(2 * time.Second)
				s.forget()
				asked := time.Now().Truncate(time.Millisecond)
				s.erase()
				s.wantGone(places()...)

				crash(s.in)
				if got := s.open().Status().Erasure; got.Through.Before(asked) || got.Running {
					t.Errorf("after a restart: got %+v, want all erased through %v", got, asked)
				}
				s.wantOthers()
			})
		})
	}
}

func (s *shop) erase() {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 3*time.Minute)
	defer cancel()
	must(s.t, s.in.Erase(ctx))
}

func TestWhatCrashesHaveLeftIsErased(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.open()
		s.fill()
		for place, name := range map[string]string{
			"failed attempt": fmt.Sprintf("%s%020d/local.seg", layout.Segment, 500),
			"lost parcel":    fmt.Sprintf("%s%020d-lost", layout.Parcel, s.in.Status().Record),
			"ended journal":  "journal/1",
			"temporary file": ".sheaf/tmp/dead/1",
		} {
			name = filepath.Join(s.cfg.State.Path, name)
			must(t, os.MkdirAll(filepath.Dir(name), 0o700))
			must(t, os.WriteFile(name, []byte("SHEAFJNL"+mark(place)), 0o600))
		}
		s.erase()
		s.wantGone("failed attempt", "lost parcel", "ended journal", "temporary file")
	})
}

func TestEmptyVnodeGivesUpItsMessagesAfterARestart(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		source, err := s.open().Resumable(s.ctx, "log") // its position is not in the vnode
		must(t, err)
		must(t, source.Send(s.ctx, 1, change{Key: "ann", Mail: mark("mail")}))
		must(t, source.Finish(s.ctx))
		must(t, s.in.Close(s.ctx))
		s.wantStored("mail")
		s.open()
		s.erase()
		s.wantGone("mail")
	})
}

// inBucket moves the store to memory.
func (s *shop) inBucket() {
	store, err := backend.InProcess().Open(s.ctx)
	must(s.t, err)
	s.t.Cleanup(func() { _ = store.Close() })
	s.bucket, s.cfg.State = store.Objects(), backend.ObjectStore("mem://", "n0")
	s.cfg.State.VnodeCapacity = 6
	s.ctx = storehook.With(s.ctx, func(backend.Objects) backend.Objects { return slow{s.bucket} })
}

// slow takes some time for each new object.
type slow struct{ backend.Objects }

func (b slow) Create(ctx context.Context, key string, data []byte) error {
	<-time.After(20 * time.Millisecond)
	return b.Objects.Create(ctx, key, data)
}

func TestCopiesOfMessagesAreErased(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.inBucket()
		s.open()
		s.fill()
		for range 300 {
			s.ask(change{Key: "busy", Value: "x", Mail: "news"})
		}
		if found := fmt.Sprint(s.holders(mark("mail"))); !strings.Contains(found, layout.Parcel) {
			t.Fatalf("the mail is in %s, and in no copy", found)
		}
		s.erase()
		s.wantGone("mail")
	})
}

func TestClusterErasesThroughAFailover(t *testing.T) {
	for _, millis := range []int{10, 50, 90, 130, 170, 500} {
		after := time.Duration(millis) * time.Millisecond
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				s.inBucket()
				s.withTables()
				s.cfg.State.URL = "file://" + filepath.ToSlash(s.dir) // or there would be no copies
				coordinator := s.openCluster()
				s.fill()
				found := fmt.Sprint(s.holders(mark("state")))
				if runtime.GOOS == "linux" && !strings.Contains(found, "sheaf-table") {
					t.Fatalf("the state is in %s, and in no local copy", found)
				}
				s.forget()
				time.AfterFunc(after, func() { crash(coordinator) })
				s.erase()
				s.wantGone(places()...)
				s.wantOthers()
			})
		})
	}
}

// openCluster starts three members, and returns the first. The shop uses the last.
func (s *shop) openCluster() *instance {
	net, roster := nettest.New(1), nettest.NewRoster()
	s.ctx = storehook.WithTransport(s.ctx, net.Open)
	s.cfg.State.Discovery = backend.DiscoveryDynamic
	var all []*instance
	for n := range 3 {
		s.cfg.State.InstanceID, s.cfg.State.Cluster.Listen = fmt.Sprint("n", n), fmt.Sprint("127.0.0.1:", 1+n)
		s.cfg.Membership = roster.Membership(time.Millisecond)
		all = append(all, s.open())
	}
	<-time.After(10 * time.Second)
	return all[0]
}

// A large state is rewritten in several epochs. Meanwhile the other vnodes compact their chains, and
// so write the keys of old tombstones again.
func TestBusyLargeStateKeepsNoDeletedKey(t *testing.T) {
	slowtest.Mark(t, "it rewrites 23 MB")
	inShop(t, func(t *testing.T, s *shop) {
		s.inBucket()
		s.withTables()
		p, err := s.open().Producer(s.ctx, "desk")
		must(t, err)
		random, value := rand.NewChaCha8([32]byte{}), make([]byte, 24<<10)
		for n := range 700 {
			_, _ = random.Read(value)
			must(t, s.send(p, change{Key: fmt.Sprint(n), Value: base64.StdEncoding.EncodeToString(value)}))
		}
		for _, value := range []string{"here", ""} {
			for n := range 24 {
				must(t, s.send(p, change{Key: fmt.Sprint(mark("key"), n), Value: value}))
			}
			must(t, p.Flush(s.ctx))
		}
		s.wantStored("key")
		go func() {
			for n := 0; s.send(p, change{Key: fmt.Sprint("busy", n%100), Value: mark(n)}) == nil; n++ {
				<-time.After(time.Millisecond)
			}
		}()
		s.erase()
		s.wantGone("key")
	})
}
