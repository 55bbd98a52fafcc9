package entity

import (
	"errors"
	"fmt"
	"unsafe"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file shows turns to the extension.Tester of a test cluster.

// tested is the method of a step that a test may fail.
type tested struct {
	runnable
	tester extension.Tester
	stepID string
}

// run asks the tester only now, since a step may have been queued for long.
func (r tested) run(t *Turn, field unsafe.Pointer) error {
	if t.dry == nil && t.role == firstRun {
		if why := r.tester.Refusal(t.part.name.String(), r.stepID); why != nil {
			return why
		}
	}
	return r.runnable.run(t, field)
}

// offerToTester lets a test fail the step of a command or a saga.
func (v *visit) offerToTester(j *job, c *encoded) {
	isOfCommand := c.Step != 0
	isOfSaga := c.Reply == pending.AnyReply // a saga repeats any other until it succeeds
	if !isOfCommand && !isOfSaga {
		return
	}
	tester := v.host.Settings().Tester
	if tester == nil || pending.ParseWait(c.Wait).Flags.Has(pending.Compensates) {
		return
	}

	// The steps of a saga have no number, so their fields tell them apart.
	id := fmt.Sprintf("%q %d %d %q %x", c.from, c.Life, c.Step, v.key, c.body)
	j.runnable = tested{j.runnable, tester, id}
}

// sagaInsists reports whether a saga repeats a call until it succeeds: it is a compensation, or follows
// a step that has none. See doRequest and undoRequest in package saga.
func sagaInsists(request []byte) bool {
	var fields struct {
		Insists bool
		Undone  *string
	}
	return cbor.Unmarshal(request, &fields) != nil || fields.Insists || fields.Undone != nil
}

// showPanic takes the error of a turn.
func (v *visit) showPanic(j *job, err error) {
	tester := v.host.Settings().Tester
	if tester == nil {
		return
	}
	if p, is := errors.AsType[*panicked](err); is && p.IsBug() {
		tester.Panicked(v.key, j.part.name.String(), err)
	}
}
