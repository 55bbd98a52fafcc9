package ways

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

const (
	valuesOfAType = 16

	inProcess = "in the process"
	// bothMembers gets each sample through each of two members, so once from the one that is not its owner.
	bothMembers = "through both members"
)

// sample is a value of a type.
type sample struct {
	Type int
	Seed uint64
}

// id returns that of the probe at which the sample arrives by a way.
func (s sample) id(way string) string { return fmt.Sprint(way, "/", s.Type, "/", s.Seed) }

type (
	instance   = entity.Instance[kinds]
	deadLetter = sheaf.DeadLetter[entity.Event]
)

// trial is one run of [Check].
type trial struct {
	*testing.T
	samples []sample
	app     sheaf.App[string, entity.Event, entity.State[kinds]]
	letters sheaftest.Sink[deadLetter]
}

// Check sends values of some types by every way. The local zone must be UTC.
func Check(t *testing.T, seed uint64, all ...Type) {
	types = all
	synctest.Test(t, func(t *testing.T) {
		x := &trial{T: t}
		random := rand.New(rand.NewPCG(seed, 2))
		parts := []entity.Part{entity.Applies[launch]()}
		for i, of := range all {
			parts = append(parts, of.parts...)
			for range valuesOfAType {
				x.samples = append(x.samples, sample{i, random.Uint64()})
			}
		}
		x.app = entity.NewApp[kinds]("ways", parts...)
		x.alone()
		x.app.RejectTo = sheaf.NewOutput[deadLetter]("dead")
		x.app.Outputs = append(x.app.Outputs, x.app.RejectTo.To(&x.letters))
		x.inCluster()
	})
}

func (x *trial) alone() {
	in, err := sheaf.Open(x.Context(), sheaf.Config{}, x.app)
	x.must(err)
	defer in.Close(context.Background())
	x.give(in, x.telling(inProcess))
	x.compare(in, inProcess, 1)
}

func (x *trial) inCluster() {
	c := sheaftest.NewCluster(x.T, x.app, 2)
	x.give(c.Member(0), x.telling(bothMembers))
	x.give(c.Member(1), x.telling(bothMembers))
	x.give(c.Member(0), x.telling(letter))
	for _, way := range []string{sent, ownTimer, otherTimer, called, returned, waited, longTimer} {
		var events []entity.Event
		for _, s := range x.samples {
			events = append(events, launch{way, s}.event())
		}
		x.give(c.Member(0), events)
	}
	<-time.After(5 * time.Second)
	for _, way := range []string{letter, waited, longTimer} {
		x.compare(c.Member(0), way, 0)
	}

	if got := len(c.Rejected()); got != len(x.samples) {
		x.Errorf("got %d rejected commands, want the %d that become letters", got, len(x.samples))
	}

	// A mended program takes over the store, and gets the letters.
	c.Crash(0)
	c.Crash(1)
	mended.Store(true)
	c.Start(0)
	x.give(c.Member(0), x.lettersThroughJSON())
	<-time.After(2 * time.Minute)
	for _, way := range []string{sent, ownTimer, otherTimer, returned, letter, waited, longTimer} {
		x.compare(c.Member(0), way, 1)
	}
	x.compare(c.Member(0), bothMembers, 2)
	x.compare(c.Member(0), called, 2)
}

func (x *trial) telling(way string) (events []entity.Event) {
	for _, s := range x.samples {
		events = append(events, types[s.Type].telling(s.id(way), s.Seed))
	}
	return events
}

func (x *trial) lettersThroughJSON() (events []entity.Event) {
	for _, written := range x.letters.All() {
		text, err := json.Marshal(written.Value)
		x.must(err)
		var read deadLetter
		x.must(json.Unmarshal(text, &read))
		if read.Event == nil {
			x.Fatalf("a letter has no event: %s", text)
		}
		events = append(events, *read.Event)
	}
	return events
}

func (x *trial) give(in *instance, events []entity.Event) {
	p, err := in.Producer(x.Context(), "test of "+in.Status().Member.Instance)
	x.must(err)
	for _, e := range events {
		_, err := p.Send(x.Context(), e)
		x.must(err)
	}
	x.must(p.Flush(x.Context()))
}

// compare checks that each sample has arrived some times by a way, and reports the first that differs.
func (x *trial) compare(in *instance, way string, times int) {
	for _, s := range x.samples {
		state, _, err := in.Get(x.Context(), entity.Key[Probe](s.id(way)))
		x.must(err)
		var got []string
		if state.Of.Probe != nil {
			got = state.Of.Probe.Got
		}
		value := reflect.New(types[s.Type].goType).Elem()
		draw(rand.New(rand.NewPCG(s.Seed, 1)), value)
		if want := slices.Repeat([]string{expected(value)}, times); !slices.Equal(got, want) {
			x.Errorf("%s, %v:\nsent %s\n got %s\nwant %s\nnewest rejection: %s",
				way, value.Type(), describe(value), got, want, in.Status().Rejected.Reason)
			return
		}
	}
}

func (x *trial) must(err error) {
	x.Helper()
	if err != nil {
		x.Fatal(err)
	}
}
