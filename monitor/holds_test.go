//go:build slow

package monitor_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	// borrow asks the next of some lenders, and the last of those asks its bank.
	borrow struct{ Lenders []string }
	wire   struct{ Bank string }
	// doze has a step of each sort that ends by itself, and then a bug.
	doze struct{ For time.Duration }
)

func (c borrow) Apply(t *entity.Turn, a *Account) (err error) {
	if len(c.Lenders) > 0 {
		_, err = entity.TellStep(t, c.Lenders[0], borrow{c.Lenders[1:]}).Stays().Wait()
	} else {
		_, err = entity.CallStep(t, wire{t.ID()}).Undo(nil).Wait()
	}
	a.Cents++
	return err
}

func (wire) Done(*entity.Turn, *Account, int, error) {}

func (c doze) Apply(t *entity.Turn, a *Account) error {
	a.Cents++
	entity.Remember(t, "a dream")
	entity.TellStep(t, "inn", charge{5}).Stays()
	if err := t.Sleep(c.For); err != nil {
		return err
	}
	if !entity.Use[*agency](t).mended.Load() {
		panic("no alarm")
	}
	return nil
}

func lending() []entity.Part {
	closed := func(_ context.Context, _ string, w wire) (int, error) {
		return 0, entity.RetryAfter(errors.New("the bank of "+w.Bank+" is closed"), 2*time.Hour)
	}
	return []entity.Part{
		entity.Applies[borrow](), entity.Applies[doze](), entity.Calls(closed, entity.CallLimits{}),
		entity.History(50, time.Hour),
	}
}

// sendTo gives events without waiting for their commands to end.
func sendTo(t *testing.T, in *entity.Instance[travel], events ...entity.Event) {
	t.Helper()
	p, err := in.Producer(t.Context(), "desk")
	for i := 0; i < len(events) && err == nil; i++ {
		_, err = p.Send(t.Context(), events[i])
	}
	if err == nil {
		err = p.Flush(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// lend returns five seconds after the events.
func (o *office) lend(events ...entity.Event) {
	o.Helper()
	sendTo(o.T, o.member(0), events...)
	<-time.After(5 * time.Second)
}

// inBank begins when the request of a is queued in b, whose holder waits for c, whose call has failed.
func inBank(t *testing.T, test func(*office)) {
	synctest.Test(t, func(t *testing.T) {
		o := &office{T: t, options: forAnn()}
		o.cluster = sheaftest.NewCluster(t, o.app(lending()...), 3)
		o.member = o.cluster.Member
		o.tell(entity.Telling("b", charge{1}), entity.Telling("c", charge{1}))
		o.lend(entity.Telling("b", borrow{[]string{"c"}}))
		o.lend(entity.Telling("a", borrow{[]string{"b"}}))
		test(o)
	})
}

// press returns a request for the offer with a label.
func (o *office) press(x *explain.Item, label string) string {
	o.Helper()
	i := slices.IndexFunc(x.Offers, func(offer explain.Offer) bool { return offer.Label == label })
	if i < 0 {
		o.Fatalf("%s does not offer %s, but %v", x.Type, label, x.Offers)
	}
	return o.requestFor(x.Offers[i].Action)
}

func (o *office) requestFor(a explain.Action) string {
	body, _ := json.Marshal(struct {
		explain.Action
		ID string
	}{a, fmt.Sprint("r", o.requests)})
	return string(body)
}

const falseSender = `"(From|Sender)":"(holder|queue|step|result)"`

func TestEachMemberFollowsAHolderToTheCallThatFails(t *testing.T) {
	inBank(t, func(o *office) {
		for range 3 {
			o.want(o.entity("Account/a"), `^Account.borrow has held it for \d s. `+
				`It waits for Account.borrow in Account/b, which is queued behind Account.borrow. `+
				`That waits for Account.borrow in Account/c, which holds that entity. That waits for the call Account.wire. `+
				`Attempt 1 failed: the bank of c is closed. The next attempt is in 2 h.$`)
		}
		o.want(o.entity("Account/a").Status, `^stuck$`)
		o.want(o.entity("Account/c").Hold.Holder.From, `^Account/b$`)
		o.want(o.entity("Account/b").Hold.Queue[0].From, `^Account/a$`)
		o.want(o.get("entities?id=a").Body, `"Status":"waiting".* in Account/b\."`)

		o.want(read[explain.Stuck](o, "stuck").Groups, `^\[{call Account.wire 1 [^{]*{[^{]*$`)
		<-time.After(time.Minute)
		o.want(read[explain.Stuck](o, "stuck").Groups,
			`{holding Account.borrow 3 \[{Account/b  \S+ It holds its entity: it has waited for 1m`)
		for _, route := range []string{"stuck", "entity?key=Account/a", "entity?key=Account/b", "entity?key=Account/c"} {
			o.wantNot(o.get(route).Body, falseSender)
		}

		// The interruption of b reaches the call of c. The request of a then has its turn.
		o.act(o.press(o.entity("Account/b").Hold.Holder, "Interrupt"))
		o.want(o.entity("Account/c").History, `failed by ann`)
		o.want(o.entity("Account/a"), `Account/b, which holds that entity. .* the bank of b is closed`)
		o.act(o.press(&o.entity("Account/a").Hold.Steps[0], "Withdraw"))
		o.want(read[explain.Stuck](o, "stuck").Groups, `^\[\]$`)
		o.want(len(o.cluster.Rejected()), `^2$`)
		o.wantNot(o.get("entity?key=Account/b").Body, falseSender)
	})
}

func (o *office) wantNot(got any, pattern string) {
	o.Helper()
	if found := regexp.MustCompile(pattern).FindString(fmt.Sprint(got)); found != "" {
		o.Errorf("got %s in %s", found, got)
	}
}

func TestHolderShowsItsStepsAndIsRetriedOrFailedAfterAFault(t *testing.T) {
	inBank(t, func(o *office) {
		o.lend(entity.Telling("d", doze{20 * time.Second}), entity.Telling("e", doze{time.Second}))
		e := o.entity("Account/d")
		o.want(e, `It sleeps. The sleep ends in 1\d s.$`)
		var steps []string
		for _, x := range e.Hold.Steps {
			result := string(x.Result) // fmt would print a missing one as null
			steps = append(steps, fmt.Sprintf("%s|%s|%s|%s|%d", x.Type, x.To, result, x.Next, len(x.Offers)))
		}
		o.want(steps, `^\[a sleep\|\|\|It ends in 1\d s.\|0 a value\|\|"a dream"\|It is remembered.\|0 `+
			`Account.charge\|Account/inn\|\|It has succeeded.\|0\]$`)
		sleep := e.Hold.Steps[0]
		stale := explain.Action{Verb: explain.Fail, Key: e.Key, Target: sleep.ID, Since: sleep.Since.UnixMilli()}
		o.want(o.post("/action", o.requestFor(stale)), `^409 .*is a sleep.*which has the id `+e.Hold.Holder.ID)

		<-time.After(2 * time.Minute)
		o.want(o.entity("Account/d"), `It cannot go on. Last error: .*no alarm.* The next attempt is in`)
		o.want(read[explain.Stuck](o, "stuck").Groups, `{holding Account.doze 2 \[{Account/\w  \S+ It holds .*no alarm`)
		o.act(o.press(o.entity("Account/e").Hold.Holder, "Fail"))
		o.want(o.get("entity?key=Account/e").Code, `404`)
		o.want(len(o.cluster.Rejected()), `^1$`)
		o.mended.Store(true)
		o.act(o.press(o.entity("Account/d").Hold.Holder, "Retry now"))
		o.want(o.entity("Account/d").Status, `^idle$`)
	})
}

func TestHolderThatOnlyWaitsNeedsNoDeployAndCanBeAborted(t *testing.T) {
	inBank(t, func(o *office) {
		<-time.After(70 * time.Second)
		o.wantNot(o.get("overview").Body, `(?i)deploy`)
		o.want(o.get("overview").Body, `sheaf abort-pending`)
		o.act(o.press(o.entity("Account/c").Hold.Holder, "Abort"))
		o.want(o.entity("Account/c").History, `gave up: aborted by ann`)
		o.want(len(o.cluster.Rejected()), `^1$`)
	})
}

func TestLongQueueIsCountedAndItsFirstRowsCanBeFailed(t *testing.T) {
	inBank(t, func(o *office) {
		o.lend(slices.Repeat([]entity.Event{entity.Telling("c", charge{1})}, 300)...)
		e := o.entity("Account/c")
		o.want(e, `with 300 commands queued`)
		o.want(e.Notes, `280 more items`)
		o.want(len(e.Hold.Queue), `^20$`)
		last := &e.Hold.Queue[19]
		o.want(last.Type, `^Account.charge$`)
		o.act(o.press(last, "Fail"))
		first := o.entity("Account/c").Hold.Queue[0]
		o.want(first.ID+" "+first.Next, `^`+last.ID+` An operator has failed it`)
	})
}

func TestPageListsAWaitingCommandOnceAndAbortsIt(t *testing.T) {
	s := openSite(t, lending()...)
	sendTo(t, s.members[0], entity.Telling("c", borrow{}),
		entity.Telling("d", doze{time.Hour}), entity.Telling("d", charge{1}))
	<-time.After(explain.LongWait)
	s.Open(s.pages[1])
	s.Await("#stuck", `Account.doze`)
	s.Await("#stuck", `^(?:[^/]|/d)*/c(?:[^/]|/d)*$`) // Account/c has one row
	s.look("waiting")

	s.Open(s.pages[1] + "#Account/c")
	s.Await("#headline", `^Account/c`)
	s.Click("#headline button.abort")
	s.Await("#effect", `^Aborts Account.borrow`)
	s.Click("#confirm")
	s.Await("#notice", `The request to abort it is stored`)
	s.WantNoErrors()
}

func TestPageFollowsAHolderAndInterruptsIt(t *testing.T) {
	s := openSite(t, lending()...)
	s.tell(entity.Telling("a", charge{1}))
	events := []entity.Event{entity.Telling("a", borrow{[]string{nasty, "c"}}), entity.Telling("d", doze{time.Hour})}
	sendTo(t, s.members[0], append(events, slices.Repeat([]entity.Event{entity.Telling("a", charge{1})}, 999)...)...)

	s.Open(s.pages[1] + "#Account/d")
	s.Await("#hold-steps", `(?i)3, of which 1 running.*a sleep.*until.*It ends in 60 min.*"a dream".*It has succeeded`)
	s.look("sleep")
	s.Open(s.pages[2] + "#Account/a")
	s.Await("#headline", `999 commands queued.*Account/c, which holds.*the bank of c is closed`)
	s.Await("#holder", `Account.borrow\s*from @`)
	s.Await("#queue", `(?i)Queued: 999.*And 979 more`)
	s.look("held")
	if got := s.Eval(`window.ran || document.querySelector("main img") !== null`); got != "false" {
		t.Errorf("an id has not stayed text: %s", got)
	}

	// Along the trail, and back by the senders.
	s.Click(`#headline a[href="#Account/c"]`)
	s.Await("#hold-steps", `Account.wire.*Retry now`)
	s.Click("#holder a")
	s.Await("#holder", `from Account/a`)
	s.Click("#holder a")
	s.Await("#headline", `^Account/a`)

	s.Click("#headline button.fail")
	s.Await("#effect", `^Interrupts Account.borrow`)
	s.Click("#confirm")
	s.Await("#fields", `"Cents": 1000\b`)
	s.Await("#headline", `Nothing is pending`)
	s.WantNoErrors()
}
