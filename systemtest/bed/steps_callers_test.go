//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// quest is a [hop] that somebody gives to a wallet, with all that follows from it.
type quest struct {
	name   string
	wallet string
	root   hop
	way    questWay
	delay  time.Duration // before its caller begins

	answer *questAnswer // since the app has last gone back; nil while its caller has none
}

// questWay is how a quest comes to its wallet.
type questWay int

const (
	askedOnce questWay = iota // with an id, again and again on any member
	askedPlainly
	outlivingKeep
	ofSource
	ofCrowd
)

type questAnswer struct {
	haul
	refusal error
	unknown bool // the caller has given up
}

// questOf returns the quest to which the name of a hop or of a coin belongs.
func questOf(name string) string {
	name = name[strings.LastIndex(name, " ")+1:]
	quest, _, _ := strings.Cut(name, ".")
	return quest
}

func (f *fair) newName(quest string) string {
	f.serial++
	return fmt.Sprint(quest, ".", f.serial)
}

// isOfSource reports whether a coin is struck by the first hop of a quest from the log.
func (f *fair) isOfSource(coin string) bool {
	return slices.ContainsFunc(f.quests, func(q *quest) bool {
		strikes := func(x leg) bool { return x.Coin == coin }
		return q.way == ofSource && slices.ContainsFunc(slices.Concat(q.root.Rounds...), strikes)
	})
}

func (f *fair) drawQuests() {
	for n := range 5 + f.plan.draw(6) {
		q := &quest{name: fmt.Sprint("q", n), wallet: f.drawWallet()}
		q.delay = time.Duration(f.plan.draw(4000)) * time.Millisecond
		q.way = oneOf(f.plan, askedOnce, askedOnce, askedPlainly, ofSource)
		q.root = f.drawHop(q.name, 2)
		q.root.Keeps = true
		f.addQuest(q)
	}
	if f.plan.draw(3) == 0 {
		f.addRing(oneOf(f.plan, 1, 2, 2, 3, 5, 8, oneOf(f.plan, 13, 64)))
	}
	if f.plan.draw(4) == 0 {
		f.addRetirement()
	}
	if f.plan.draw(4) == 0 {
		f.addQuest(f.napQuest("long", "keeper", outlivingKeep, 10*time.Second))
	}
	if f.plan.draw(100) == 0 {
		f.addCrowd()
	}
}

func (f *fair) addQuest(q *quest) {
	f.quests = append(f.quests, q)
	if q.way == ofSource {
		q.root.Takes = true
		f.log.add(entity.Telling(q.wallet, q.root))
	}
}

func (f *fair) napQuest(name, wallet string, way questWay, nap time.Duration) *quest {
	root := hop{Name: f.newName(name), Keeps: true}
	if nap > 0 {
		root.Rounds = [][]leg{{{Sort: sleepLeg, Time: nap}}}
	}
	return &quest{name: name, wallet: wallet, way: way, root: root}
}

// drawHop draws a command whose steps go so deep. It has at most one sleep in a round, and strikes at
// most one coin.
func (f *fair) drawHop(quest string, depth int) hop {
	d := f.plan
	c := hop{Name: f.newName(quest), Refuses: d.draw(6) == 0, WaitsUndo: d.draw(3) == 0, Recovers: d.draw(4) == 0}
	strikes := false
	for range 1 + d.draw(2) {
		var legs []leg
		for range oneOf(d, 1, 1, 2, 4) {
			x := leg{Sort: oneOf(d, takeLeg, takeLeg, takeLeg, hopLeg, hopLeg, strikeLeg, peekLeg), At: f.drawWallet()}
			switch {
			case x.Sort == hopLeg && depth > 0:
				x.Hop = new(f.drawHop(quest, depth-1-d.draw(2)))
			case x.Sort == strikeLeg && !strikes:
				strikes = true
			case x.Sort != peekLeg:
				x.Sort = oneOf(d, takeLeg, takeLeg, takeLeg, takeLeg, takeLeg, refusedLeg)
			}
			x.Coin = f.newName(quest)
			legs = append(legs, x)
		}
		if d.draw(3) == 0 {
			legs = append(legs, leg{Sort: sleepLeg, Time: time.Duration(d.draw(2000)) * time.Millisecond})
		}
		c.Rounds = append(c.Rounds, legs)
	}
	return c
}

// addRing adds quests whose wallets are all held, before each asks the next.
func (f *fair) addRing(size int) {
	f.count(fmt.Sprint("rings of ", size), 1)
	var ring []*quest
	for i := range size {
		q := &quest{name: fmt.Sprint("ring", i), wallet: fmt.Sprint("ring", i), way: ofSource}
		next := leg{Sort: takeLeg, At: fmt.Sprint("ring", (i+1)%size), Coin: f.newName(q.name)}
		q.root = hop{Name: f.newName(q.name), Keeps: true, Rounds: [][]leg{{{Sort: gateLeg, At: "ring", N: size}}, {next}}}
		f.addQuest(q)
		ring = append(ring, q)
	}
	f.rings = append(f.rings, ring)
}

// addRetirement deletes a wallet behind a holder, and gives the next one with its id a quest.
func (f *fair) addRetirement() {
	for _, name := range []string{"before", "after"} {
		q := f.napQuest(name, "retiring", ofSource, time.Second)
		q.root.Keeps = false // a deletion would end its timer and its Done
		f.addQuest(q)
		f.log.add(entity.Telling("retiring", retire{}))
	}
}

// addCrowd adds more callers behind one holder than its queue takes.
func (f *fair) addCrowd() {
	f.count("crowds", 1)
	f.addQuest(f.napQuest("first", "crowded", askedOnce, 5*time.Second))
	for n := range 1100 {
		q := f.napQuest(fmt.Sprint("crowd", n), "crowded", ofCrowd, 0)
		q.root.Keeps = false
		q.delay = 2 * time.Second
		f.addQuest(q)
	}
}

// startCallers lets each caller ask, and begins to interrupt.
func (f *fair) startCallers() {
	ctx, cancel := context.WithCancel(f.over)
	f.hangUp = cancel
	isAgain := f.returns.Load() > 0
	for _, q := range f.quests {
		q.answer = nil
		switch {
		case q.way == ofSource:
		case isAgain && (q.way == askedPlainly || q.way == outlivingKeep): // it may count twice
			q.answer = &questAnswer{unknown: true}
		default:
			f.callers.Go(func() { f.call(ctx, q) })
		}
	}
	for range f.plan.draw(5) {
		wallet, twice := f.drawWallet(), f.plan.draw(2) == 0
		f.callers.Go(func() {
			f.pause(ctx, 6*time.Second)
			f.interrupt(ctx, wallet)
			if twice {
				f.interrupt(ctx, wallet)
			}
		})
	}
}

// anyStall returns the instance of a member that runs; nil if ctx ends first.
func (f *fair) anyStall(ctx context.Context) *entity.Instance[fairKinds] {
	for ; ctx.Err() == nil; f.pause(ctx, 300*time.Millisecond) {
		if all := f.opened(); len(all) > 0 {
			return oneOf(f.chance, all...).program.(*stall).wallets
		}
	}
	return nil
}

func (f *fair) interrupt(ctx context.Context, wallet string) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if in := f.anyStall(ctx); in != nil {
		if did, _ := entity.Ask(ctx, in, wallet, interrupt{}); did {
			f.count("interruptions", 1)
		}
	}
}

func (f *fair) call(ctx context.Context, q *quest) {
	select {
	case <-time.After(q.delay):
	case <-ctx.Done():
	}
	var got *questAnswer
	switch q.way {
	case askedPlainly:
		got = f.askPlainly(ctx, q)
	case outlivingKeep:
		got = f.outliveKeep(ctx, q)
	default:
		got = f.askOnce(ctx, q)
	}
	f.books.Lock()
	defer f.books.Unlock()
	q.answer = got
}

// answerOf returns nil unless an error is a refusal that is final.
func answerOf(got haul, err error) *questAnswer {
	_, refused := errors.AsType[*sheaf.RefusedError](err)
	if err != nil && (!refused || errors.Is(err, sheaf.ErrMayCount)) {
		return nil
	}
	return &questAnswer{haul: got, refusal: err}
}

// askOnce repeats a request until it has an answer, and then once more.
func (f *fair) askOnce(ctx context.Context, q *quest) (first *questAnswer) {
	once := sheaf.Once{ID: q.name, Keep: 100 * time.Hour}
	for in := f.anyStall(ctx); in != nil; in = f.anyStall(ctx) {
		limit := oneOf(f.chance, 300*time.Millisecond, 2*time.Second, time.Minute)
		if q.way == ofCrowd {
			limit = time.Minute
		}
		try, cancel := context.WithTimeout(ctx, limit)
		got, err := entity.AskOnce(try, in, once, q.wallet, q.root)
		cancel()

		switch answer := answerOf(got, err); {
		case errors.Is(err, entity.ErrBusy):
			f.count("retries after ErrBusy", 1)
			if q.way != ofCrowd && f.draw(3) == 0 {
				return &questAnswer{unknown: true} // its steps may form the cycle by themselves
			}
		case answer == nil:
			f.count("repeated requests", 1)
		case first == nil && q.way != ofCrowd:
			first = answer
			continue
		case first != nil && (first.Turn != answer.Turn || (first.refusal == nil) != (answer.refusal == nil)):
			f.trace.failf("%s has got %+v, and then %+v", q.name, *first, *answer)
			fallthrough
		default:
			return answer
		}
		f.pause(ctx, time.Second)
	}
	return nil
}

// askPlainly asks once, and waits as long as its member runs.
func (f *fair) askPlainly(ctx context.Context, q *quest) *questAnswer {
	in := f.anyStall(ctx)
	if in == nil {
		return nil
	}
	got, err := entity.Ask(ctx, in, q.wallet, q.root)
	if answer := answerOf(got, err); answer != nil {
		return answer
	}
	f.tracef("%s has no answer: %v", q.name, err)
	return &questAnswer{unknown: true}
}

// outliveKeep repeats a request while its command sleeps, after the time for which its answer is kept.
func (f *fair) outliveKeep(ctx context.Context, q *quest) *questAnswer {
	once := sheaf.Once{ID: q.name, Keep: time.Second}
	in, began := f.anyStall(ctx), time.Now()
	if in == nil {
		return nil
	}
	short, cancel := context.WithTimeout(ctx, 4*time.Second)
	_, err := entity.AskOnce(short, in, once, q.wallet, q.root)
	cancel()
	in = f.anyStall(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || in == nil || time.Since(began) > 8*time.Second {
		return &questAnswer{unknown: true} // a repetition could rightly be a new request
	}
	f.count("requests that outlive their Keep", 1)
	if answer := answerOf(entity.AskOnce(ctx, in, once, q.wallet, q.root)); answer != nil {
		return answer
	}
	return &questAnswer{unknown: true}
}
