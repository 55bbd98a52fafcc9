package workers_test

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/entities/workers"
	"github.com/sheaf-go/sheaf/vnode"
)

const render = "Job.render"

// pair is a crew with one member, which is its coordinator too.
type pair struct {
	self    vnode.Member
	members vnode.Assignment
	crew    *workers.Crew
	desk    *workers.Desk
	now     time.Duration

	begun, delivered []*workers.Job
	news             []workers.News
}

func newPair(slots int) *pair {
	p := &pair{self: vnode.Member{Instance: "n0", Incarnation: uuid.UUID{1}}}
	p.members = vnode.Assignment{Version: 1, Members: []vnode.Member{p.self}}
	p.crew = workers.NewCrew(1, 0, p.members, 0)
	p.desk = workers.NewDesk(p.self, map[string]int{render: slots})
	p.settle()
	return p
}

func (p *pair) due() []workers.Packet {
	down, _ := p.crew.Due(p.now)
	up, _ := p.desk.Due(p.now)
	return append(down, up...)
}

func (p *pair) carry(packet *workers.Packet) {
	if packet.ToCrew {
		p.news = append(p.news, p.crew.Hear(p.self, packet, p.now)...)
		return
	}
	do := p.desk.Hear(p.self, packet, p.now)
	p.begun = append(p.begun, do.Begin...)
	p.delivered = append(p.delivered, do.Deliver...)
}

// settle carries all packets, and returns the kinds of the crew's news.
func (p *pair) settle() (kinds []workers.Kind) {
	p.news = nil
	for all := p.due(); len(all) > 0; all = p.due() {
		for i := range all {
			p.carry(&all[i])
		}
	}
	for _, n := range p.news {
		kinds = append(kinds, n.Kind)
	}
	return kinds
}

func (p *pair) begin(t workers.Task) {
	t.Type = render
	p.crew.Take(render, workers.Wish{}, 0).Begin(t, p.now)
}

func want(t *testing.T, what string, got, wanted any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(wanted) {
		t.Fatalf("%s: got %v, want %v", what, got, wanted)
	}
}

// TestLinkCarriesEachWordOnceAndInOrder loses, repeats and delays packets (I30).
func TestLinkCarriesEachWordOnceAndInOrder(t *testing.T) {
	const tasks = 50
	large := &workers.Request{Body: make([]byte, 300<<10)}
	for seed := range uint64(100) {
		p, dice := newPair(tasks), rand.New(rand.NewPCG(seed, 0))
		var flying []workers.Packet
		answered := 0
		for step := uint32(0); step < 5000 && len(p.news) <= tasks; step++ {
			if step < tasks {
				p.begin(workers.Task{Number: step, Request: large})
			}
			p.now += 20 * time.Millisecond
			if flying = append(flying, p.due()...); len(flying) == 0 {
				continue
			}
			i := dice.IntN(len(flying))
			if dice.IntN(3) > 0 {
				p.carry(&flying[i])
			}
			if dice.IntN(3) > 0 {
				flying = slices.Delete(flying, i, i+1)
			}
			for ; answered < len(p.begun); answered++ {
				want(t, "the next task", p.begun[answered].Task.Number, answered)
				p.desk.Tell(p.begun[answered], workers.Word{Kind: workers.Failed})
			}
		}
		want(t, "the hello and the answers", len(p.news), 1+tasks)
	}
}

func TestNewTermLearnsOfAllAttemptsAndFencesTheOldOne(t *testing.T) {
	p := newPair(3)
	p.begin(workers.Task{Holds: true})
	p.settle()
	held := p.desk.Tell(p.begun[0], workers.Word{Kind: workers.Returned})
	want(t, "delivered without the crew's word", len(held.Deliver), 0)
	p.begin(workers.Task{})
	late := p.due()[0]

	p.now = time.Minute
	p.crew = workers.NewCrew(2, 0, p.members, p.now)
	want(t, "it waits", p.crew.Awaits(p.now), true)
	want(t, "it waits for ever", p.crew.Awaits(p.now+workers.HelloWait), false)
	want(t, "its news", p.settle(), []workers.Kind{workers.Hello, workers.Running, workers.Returned})
	want(t, "the age", p.news[1].Age, time.Minute)
	want(t, "slots, and free ones", fmt.Sprint(p.crew.Slots(render)), "3 2")
	want(t, "delivered", len(p.delivered), 1)
	p.carry(&late)
	want(t, "begun", len(p.begun), 1)
}

func TestMemberThatWasLeftOutLosesItsSeatsAndThenItsJobs(t *testing.T) {
	p := newPair(2)
	p.begin(workers.Task{})
	unused := p.crew.Take(render, workers.Wish{}, 0)
	p.settle()
	without := vnode.Assignment{Version: 2}
	want(t, "lost seats", len(p.crew.Lose(p.crew.Follow(without)[0])), 1)
	want(t, "it gets a task", unused.Begin(workers.Task{}, 0), false)
	p.desk.Follow(1, without, 0)
	want(t, "cancelled early", len(p.desk.Tick(workers.OrphanedAfter-1).Cancel), 0)
	want(t, "cancelled", len(p.desk.Tick(workers.OrphanedAfter).Cancel), 1)

	p.members.Version = 3
	p.crew.Follow(p.members)
	want(t, "the news of its return", p.settle(), []workers.Kind{workers.Hello, workers.Running})
}

func TestMemberHasNoSlotsIfItIsLeavingOrOfAnotherVersion(t *testing.T) {
	p := newPair(2)
	p.begin(workers.Task{})
	p.desk.Leave()
	want(t, "the news", p.settle(), []workers.Kind{workers.Refused})
	want(t, "leaving", fmt.Sprint(p.crew.Slots(render)), "0 0")

	p = newPair(2)
	p.crew = workers.NewCrew(2, 1, p.members, 0)
	p.settle()
	want(t, "another version", fmt.Sprint(p.crew.Slots(render)), "0 0")
}

func TestLateTaskEndsNoLaterThanOneInTime(t *testing.T) {
	task := workers.Task{BeginBy: time.Hour, Timeout: time.Minute}
	want(t, "in time", task.TimeLeft(time.Hour), "1m0s")
	want(t, "late", task.TimeLeft(time.Hour+time.Second), "0s")
	task.Insists = true
	want(t, "late again", task.TimeLeft(time.Hour+time.Second), "59s")
	want(t, "very late", task.TimeLeft(2*time.Hour), "0s")
}

// golden is a packet that begins a task. Members of two releases must agree on it.
const golden = "a601500100000000000000000000000000000003a2010102010400050106010781a3010202a20101020103a801" +
	"6a4a6f622e72656e64657202654a6f622fff0350000000000000000000000000000000000500080109000ba20161610241a00d1a77359400"

func TestPacketKeepsItsBytes(t *testing.T) {
	p := newPair(1)
	p.begin(workers.Task{Key: "Job/\xff", Number: 1, Request: &workers.Request{ID: "a", Body: []byte{0xa0}}})
	read, err := workers.Decode(p.due()[0].Encode())
	want(t, "the error", err, nil)
	want(t, "the bytes", hex.EncodeToString(read.Encode()), golden)
}

func FuzzAnyPacketIsTakenOnce(f *testing.F) {
	seed, _ := hex.DecodeString(golden)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		packet, err := workers.Decode(data)
		if err != nil {
			return
		}
		p := newPair(1)
		p.carry(packet)
		effects := len(p.begun) + len(p.news)
		p.carry(packet)
		want(t, "the effects after a repetition", len(p.begun)+len(p.news), effects)
	})
}
