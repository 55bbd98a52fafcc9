package entity

import (
	"context"
	"errors"
	"sync"
	"time"
)

// The program of order_test.go has one kind, whose command does what its fields say.

type (
	Box struct {
		Count int
		Timer Timer
	}
	boxes struct{ Box *Box }
)

// act is what a command does.
type act int

const (
	toCount act = iota
	toPanic
	toDecline
	toSend
	toSendBurst
	toSetTimer
	toSetPassingTimer
	toCancelTimer
	toCall
	toAsk
	toAskTwo
	toAwaitCall
	toSleep
	toWait
	toContinue
	toDelete
	toRepeat
	toStopRepeat
	mostActs
)

// do has the act of its receiver first, and then those of the commands that follow from it.
type do struct {
	Acts  []act
	To    string
	Delay time.Duration
	Fixed int64 // the time from which it no longer panics
}

var errRefusedAct = errors.New("refused")

func (do) Refused(_ *Turn, b *Box, _ error) { b.Count++ }

func (do) Failed(_ *Turn, b *Box, _ error) { b.Count++ }

func (c do) Apply(t *Turn, b *Box) error {
	if len(c.Acts) == 0 {
		return nil
	}
	next := c
	next.Acts = c.Acts[1:]
	next.To = t.ID()
	switch c.Acts[0] {
	case toPanic:
		panicBefore(t, c.Fixed)
	case toDecline:
		return errRefusedAct
	case toSend:
		Send[Box](t, c.To, next)
	case toSendBurst:
		for range 12 {
			Send[Box](t, c.To, do{Acts: []act{toCount}})
		}
	case toSetTimer:
		b.Timer = SendAfter[Box](t, c.Delay, c.To, next)
	case toSetPassingTimer:
		SendAfter[Box](t, c.Delay, t.ID(), peek{Aborts: b.Count%2 == 0})
	case toCancelTimer:
		t.Cancel(b.Timer)
	case toCall:
		Call[Box](t, chore{Fixed: c.Fixed})
	case toDelete:
		t.Delete()
	case toRepeat:
		return Repeat[Box](t, "tick", Schedule{Every: time.Minute}, next)
	case toStopRepeat:
		t.StopRepeat("tick")
	default:
		return c.applyWaiting(t, b, next)
	}
	b.Count++
	return nil
}

func (c do) applyWaiting(t *Turn, b *Box, next do) (err error) {
	switch c.Acts[0] {
	case toAsk:
		_, err = TellStep[Box](t, c.To, next).Stays().Wait()
	case toAskTwo:
		first, second := TellStep[Box](t, c.To, next).Stays(), CallStep[Box](t, chore{}).Stays().Within(c.Delay+time.Second)
		_, err = first.Wait()
		_, _ = second.Wait() // the command does without it
	case toAwaitCall:
		_, err = CallStep[Box](t, chore{}).Stays().Wait()
	case toSleep:
		err = t.Sleep(c.Delay)
		panicBefore(t, c.Fixed)
	case toWait:
		err = t.Until(b.Count%3 == 0, c.Delay)
		panicBefore(t, c.Fixed)
	case toContinue:
		b.Count++
		return ContinueApply[Box](t, next)
	}
	if err == nil {
		b.Count++
	}
	return err
}

func panicBefore(t *Turn, fixed int64) {
	if t.Now().UnixMilli() < fixed {
		panic("not fixed yet")
	}
}

// peek passes a holder.
type peek struct{ Aborts, Panics bool }

func (peek) Passes() {}

func (c peek) Apply(t *Turn, _ *Box) error {
	if c.Panics {
		panic("it cannot pass")
	}
	if c.Aborts {
		t.Abort(errRefusedAct)
	}
	return nil
}

// chore is a call.
type chore struct{ Fixed int64 }

func (c chore) Done(t *Turn, b *Box, _ int, _ error) {
	panicBefore(t, c.Fixed)
	b.Count++
}

// The recorded bytes have another name for it, which is also that of a package.
var nameChore = sync.OnceFunc(func() { typeOf[chore]().name = "work" }) //nolint:gochecknoglobals // as is the type

func boxParts() []Part {
	nameChore()
	never := func(context.Context, string, chore) (int, error) { return 0, nil }
	return []Part{Applies[do](), Applies[peek](), Calls(never, CallLimits{})}
}
