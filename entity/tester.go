package entity

import (
	"errors"
	"fmt"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file shows turns to the extension.Tester of a test cluster.

// refusing stands in for the method of a step that the test fails.
type refusing struct{ why error }

func (r refusing) run(*Turn, unsafe.Pointer) error { return r.why }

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
	id := fmt.Sprint(c.from, "\n", c.Life, c.Step, "\n", v.key)
	if why := tester.Refusal(j.part.name.String(), id); why != nil {
		j.runnable = refusing{why}
	}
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
