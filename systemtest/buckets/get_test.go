//go:build slow

package buckets_test

import (
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	plantKinds struct{ Sensor *Sensor }
	Sensor     struct {
		Readings int
		Noise    []byte
	}
	reading struct{ Noise []byte }
)

func (c reading) Apply(_ *entity.Turn, s *Sensor) error {
	s.Readings++
	if c.Noise != nil {
		s.Noise = c.Noise
	}
	return nil
}

const (
	sensors      = 12
	middleVnode  = 1 << 20
	largeVnode   = 5 << 20
	noiseOfEach  = 256 << 10
	farthestLoad = 500 * time.Millisecond // of a vnode, with the proofs before it
)

// plant has sensors that report without a pause. They are all in one vnode, so of several members all
// but one must ask another.
type plant struct {
	*world
	members []*entity.Instance[plantKinds]
}

// inPlant gives the vnode some bytes of other entities first.
func inPlant(t *testing.T, members int, epoch time.Duration, bytes int, test func(*testing.T, plant)) {
	settings := func(cfg *sheaf.Config) {
		cfg.Epoch = epoch
		cfg.State.VnodeCapacity = 1
	}
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.elastic = members > 1
		w.far = true
		p := plant{world: w}
		for n := range members {
			p.members = append(p.members, open(w, n, entity.NewApp[plantKinds]("plant", entity.Applies[reading]())))
		}
		for n := range bytes / noiseOfEach {
			noise := make([]byte, noiseOfEach)
			_, _ = rand.Read(noise) // it never fails
			must(t, entity.Tell(t.Context(), p.members[0], fmt.Sprint("other ", n), reading{noise}))
		}
		for n := range sensors {
			must(t, entity.Tell(t.Context(), p.members[0], fmt.Sprint(n), reading{}))
		}

		producer, err := p.members[0].Producer(t.Context(), "sensors")
		must(t, err)
		go func() {
			var err error
			for n := 0; err == nil && t.Context().Err() == nil; n++ {
				_, err = producer.Send(t.Context(), entity.Telling(fmt.Sprint(n%sensors), reading{}))
				<-time.After(5 * time.Millisecond)
			}
		}()
		<-time.After(10 * time.Second)
		w.take("")
		test(t, p)
	}, settings)
}

// showPage reads all sensors on a member, and returns how long that took.
func (p plant) showPage(member int) time.Duration {
	return timed(func() {
		for n := range sensors {
			_, err := entity.Get[Sensor](p.t.Context(), p.members[member], fmt.Sprint(n))
			must(p.t, err)
		}
	})
}

func TestGetOfABusyEntityCausesNoCommit(t *testing.T) {
	for _, c := range []struct{ members, bytes int }{{1, 0}, {2, 0}, {2, middleVnode}, {2, largeVnode}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			inPlant(t, c.members, 10*time.Minute, c.bytes, func(t *testing.T, p plant) {
				most := sensors * farthestLoad
				if c.bytes == largeVnode {
					most = 2*time.Second + 2*most // only the first read waits for an epoch
				}
				for member := range p.members {
					atMost(t, "the time of a page", p.showPage(member), most)
				}
				atMost(t, "writes", count(p.take(""), func(r request) bool { return r.verb == "PUT" }), 0)
			})
		})
	}
}

// The producer's command comes last, so the entity has a change that is not committed.
func TestGetOfABusyEntityShowsEachReplyOnEveryMember(t *testing.T) {
	inPlant(t, 2, time.Second, 0, func(t *testing.T, p plant) {
		for n := range 10 {
			told := []byte{byte(n)}
			must(t, entity.Tell(t.Context(), p.members[0], "0", reading{told}))
			<-time.After(sensors * 5 * time.Millisecond)
			s, err := entity.Get[Sensor](t.Context(), p.members[n%2], "0")
			must(t, err)
			if !slices.Equal(s.Noise, told) {
				t.Errorf("member %d shows %v after the reply to %v", n%2, s.Noise, told)
			}
		}
	})
}

// The store has only the last commit. So a state that is as new as the live one has come from the owner.
func (p plant) wantGetFromOwner() {
	for range 5 {
		<-time.After(300 * time.Millisecond)
		live, _, err := p.members[0].Get(p.t.Context(), entity.Key[Sensor]("0"))
		must(p.t, err)
		s, err := entity.Get[Sensor](p.t.Context(), p.members[0], "0")
		must(p.t, err)
		atMost(p.t, "readings that it lacks", live.Of.Sensor.Readings-s.Readings, 0)
	}
}

func TestGetWaitsForTheRegularCommitOfALargeVnode(t *testing.T) {
	inPlant(t, 1, time.Second, largeVnode, func(_ *testing.T, p plant) { p.wantGetFromOwner() })
}

func TestGetWaitsForTheNextCommitOfABusyService(t *testing.T) {
	inPlant(t, 1, time.Second, middleVnode, func(t *testing.T, p plant) {
		var load sync.WaitGroup
		defer load.Wait()
		load.Go(func() {
			arrive(200, 3, func(int) {
				if err := entity.Tell(t.Context(), p.members[0], "0", reading{}); err != nil {
					t.Error(err)
				}
			})
		})
		p.wantGetFromOwner()
	})
}

func TestPageOfBusyEntitiesWaitsForNoRegularCommit(t *testing.T) {
	inPlant(t, 2, time.Second, middleVnode, func(t *testing.T, p plant) {
		for member := range p.members {
			atMost(t, "the time of a page", p.showPage(member), sensors*farthestLoad)
		}
	})
}

// A reader that has loaded the vnode has the state of the last commit, which is older than the live one.
func TestFewOfManyReadersLoadAVnodeInOneEpoch(t *testing.T) {
	inPlant(t, 1, time.Second, middleVnode, func(t *testing.T, p plant) {
		in := p.members[0]
		for epoch := in.Status().Epoch; in.Status().Epoch == epoch; {
			<-time.After(10 * time.Millisecond)
		}
		<-time.After(400 * time.Millisecond)
		live, _, err := in.Get(t.Context(), entity.Key[Sensor]("0"))
		must(t, err)

		var readers sync.WaitGroup
		var loaded atomic.Int64
		for range 100 {
			readers.Go(func() {
				s, err := entity.Get[Sensor](t.Context(), in, "0")
				if err != nil {
					t.Error(err)
				} else if s.Readings < live.Of.Sensor.Readings {
					loaded.Add(1)
				}
			})
		}
		readers.Wait()
		if n := loaded.Load(); n == 0 || n > 16 {
			t.Errorf("%d readers have loaded the vnode, want 1 to 16", n)
		}
	})
}
