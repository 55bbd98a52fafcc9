package entity

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file connects a turn with package steps, which decides about one run of a method. The functions
// of step.go call it from within the method, and run_verdict.go asks for the verdict afterwards. Between two
// runs the steps are in hold.go.

// role says what a method may do about steps.
type role uint8

const (
	noSteps  role = iota // it is a method Done, Refused, Join or Leave
	firstRun             // of a command
	laterRun             // of the command that holds the entity
	passing              // it runs although another command holds the entity
	cleaning             // it is a method Failed, which holds the entity and has no steps
	landing              // it has no method, and commits a draft
)

// inHold returns the role of a method whose command is the holder.
func (r role) inHold() role {
	if r == cleaning {
		return r
	}
	return laterRun
}

// stepRuntime implements [steps.Runtime].
type stepRuntime struct{ t *Turn }

func (r stepRuntime) Staged() int { return len(r.t.sends) + len(r.t.added) }

// loadSteps prepares a later run of the command that holds the entity.
func (t *Turn) loadSteps() {
	h := t.work.Held()
	if t.dry != nil && t.dry.accepted != "" {
		h.Accepted = t.dry.accepted
	}
	if h.Course.Is(pending.Fresh) {
		h.Since = t.turn.Now().UnixMilli() // an outage or a fault may have delayed its first run
	}
	t.steps = steps.LaterRun(stepRuntime{t}, &h)
	t.steps.ShowsTexts = t.isRehearsed()
	t.steps.Terms = steps.Terms{
		MustOnlyRead:   t.waiter.mustOnlyRead(),
		HasCaller:      !isPatient(new(t.ending.Head()), &h.Wait),
		AssumesSuccess: t.dry != nil && t.dry.assumesSuccess,
		Root:           t.root(),
	}
	if h.Transaction != "" && !t.waiter.joins() {
		t.claims = h.AllClaims()
	}
	t.reserved = parseReservations(h.Reserved)
	t.unmarked = slices.ContainsFunc(t.reserved, func(r reservation) bool { return r.timer.lacksMark() })
	t.due = dueIn(&h.Wait)
}

// whyNoSteps returns nil if the method may have steps.
func (t *Turn) whyNoSteps() error {
	switch {
	case t.role == noSteps, t.role == cleaning:
		return errCannotWait
	case t.report != nil:
		return errors.New("the command of entity.Report cannot wait: let it give another one with entity.Send")
	case t.part.of.passes:
		return fmt.Errorf("%v has the method Passes, and so can have no steps", t.part.name)
	case t.list.bundles[kindIn(t.key)] != nil:
		return fmt.Errorf("the commands of the saga %s can have no steps: use those of package saga", kindIn(t.key))
	}
	return nil
}

// stepRun returns the run of the method, and panics if that can have no steps.
func (t *Turn) stepRun() *steps.Run {
	t.stepping.Lock()
	defer t.stepping.Unlock()
	if t.steps == nil {
		if err := t.whyNoSteps(); err != nil {
			panic(err)
		}
		t.steps = steps.FirstRun(stepRuntime{t})
		t.steps.Terms = steps.Terms{MustOnlyRead: t.waiter.mustOnlyRead(), Root: t.root()}
	}
	return t.steps
}

// started is a step in one run.
type started struct {
	handle steps.Handle
	run    *steps.Run
	isDry  bool
	isSent bool // its method cannot wait, so it has become a command of Send or a call of Call
}

var errCannotWait = errors.New("only the methods Apply and Answer have steps that can be waited for: " +
	"send this entity a command")

// sendsSteps reports whether the method is Done, Refused, Failed, Join or Leave. These run once, so a step
// without a Wait can simply be sent.
func (t *Turn) sendsSteps() bool {
	return t.role == noSteps || t.role == cleaning
}

func (s started) mustHandle() steps.Handle {
	if s.isSent {
		panic(errCannotWait)
	}
	if s.run == nil {
		panic("entity: the Step is zero: start it with entity.AskStep, TellStep or CallStep")
	}
	return s.handle
}

func (s started) setLimit(limit time.Duration) {
	if !s.isSent { // nothing waits for it
		s.mustHandle().Within(limit)
	}
}

// start starts a step. The type is that of its body; nil if it has none.
func (t *Turn) start(x *steps.Step, of steps.Type) started {
	s := started{run: t.stepRun(), isDry: t.dry != nil}
	x.Head.Trace = t.trace
	if t.isUndoing.Load() {
		x.Flags = pending.Compensates
	}
	switch {
	case len(x.Body) > maxBody:
		s.handle = s.run.StartTooLarge(x, oversized{tooLarge(encoded{name: x.Name, body: x.Body})})
	case len(x.To) > vnode.MaxKeyLen:
		s.handle = s.run.StartTooLarge(x, idTooLong(x.To, vnode.MaxKeyLen))
	default:
		s.handle = s.run.Start(x, of)
	}
	return s
}

// encodeFunc encodes the result that a test has given for a step.
type encodeFunc func(given any) ([]byte, error)

func (t *Turn) askStep(to string, x *listed, e encoded, encode encodeFunc) started {
	if t.sendsSteps() {
		t.send(x, to, e, nil)
		return started{isSent: true}
	}
	if i := slices.IndexFunc(t.sends, func(sent outgoing) bool { return sent.to == to }); i >= 0 {
		const text = "the step %s would overtake %s, which is sent to %.200q only when the method has ended: " +
			"use entity.TellStep for that too"
		t.stepRun().Overtakes(fmt.Errorf(text, e.name, t.sends[i].name, to))
	}
	return t.start(&steps.Step{
		Sort: steps.Request, Running: true, To: to, Name: e.name, Body: e.body,
		Head: e.Head, Fields: x.of.fields(), Encode: encode,
	}, x.of)
}

// callStep takes a pointer to the request.
func (t *Turn) callStep(of *valueType, request any, encode encodeFunc) started {
	if t.sendsSteps() {
		t.call(of, request)
		return started{isSent: true}
	}
	x := t.mustCall(of)
	e := mustEncode(of.encode(request))
	e.Group = x.of.groupOf(request)
	return t.start(&steps.Step{
		Sort: steps.Call, Running: true, Name: e.name, Body: e.body,
		Head: e.Head, Fields: of.fields(), Encode: encode,
	}, of)
}

// remember takes a pointer to a value, and returns the encoded one that counts.
func (t *Turn) remember(of *valueType, value any) []byte {
	own := mustFit(of.encode(value)).body
	if t.whyNoSteps() != nil {
		return own // there is no other run
	}
	x := steps.Step{Sort: steps.Value, Name: pending.ValueName, Body: []byte(of.goType.String())}
	x.Head = pending.Head{Form: pending.Result, Result: string(own)}
	if stored, has := t.start(&x, nil).handle.Result(); has {
		return []byte(stored)
	}
	return own
}

// wait returns the outcome of a step that has ended, and ends the run for any other.
func (s started) wait() (result []byte, err error) {
	outcome := s.mustHandle().Wait()
	if outcome == nil {
		return nil, steps.ErrRunEnded
	}
	err = s.handle.Failure(outcome, failureOf)
	if err != nil && hidesText(err) {
		err = s.run.WatchFault(err)
	}
	return []byte(outcome.Result), err
}

// resultOnTrial returns nil unless the run is dry, and the step has succeeded.
func (s started) resultOnTrial() []byte {
	if !s.isDry {
		return nil
	}
	if result, has := s.handle.Result(); has {
		return []byte(result)
	}
	return nil
}

// decoded takes the error of decoding a stored result. Its command then waits for another release.
func (s started) decoded(err error, into reflect.Type) error {
	if err != nil {
		s.run.Fail(unreadable(err, into))
	}
	return err
}

func unreadable(err error, into reflect.Type) error {
	return &steps.UnfollowedError{Err: fmt.Errorf("the stored result of a step is no %v: %w", into, err)}
}

// unfollowedIn returns nil unless a run has failed to follow the earlier ones.
func unfollowedIn(fault error) *steps.UnfollowedError {
	why, _ := errors.AsType[*steps.UnfollowedError](fault)
	return why
}

// isRehearsed reports whether a test has given the method, which then has no command.
func (t *Turn) isRehearsed() bool { return t.part.of.goType == nil }
