package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// This file tells a call whose context has ended what the instance was waiting for.

// GaveUp completes the error of a call whose context has ended: it adds the current problems. They may
// name any key, so it is for calls that concern the whole instance or producer, such as Flush and Close.
func (p *Process) GaveUp(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil || p.Err() != nil {
		return err
	}
	return p.WithProblems(err)
}

// RequestGaveUp is GaveUp for a request about one key. Its error names no other key, since that may
// belong to another user of the program.
func (p *Process) RequestGaveUp(ctx context.Context, err error) error {
	if err == nil || ctx.Err() == nil || p.Err() != nil {
		return err
	}
	return p.join(err, describeForRequest)
}

// WithProblems adds the current problems to an error. If the instance has ended by itself, it returns the
// reason instead.
func (p *Process) WithProblems(err error) error {
	if ended := p.Err(); ended != nil {
		return ended
	}
	return p.join(err, describe)
}

// join adds the problems that may delay a call. A problem whose description is nil is left out.
func (p *Process) join(err error, describe func(api.Problem) error) error {
	all := []error{err}
	for _, x := range p.problems.List() {
		switch x.Kind {
		case api.ProblemLoop: // its error would tell the caller that the event was rejected
		case api.ProblemAdvice, api.ProblemBackup: // it delays nobody
		default:
			all = append(all, describe(x))
		}
	}
	if p.unconnected != nil {
		all = append(all, p.unconnected()...)
	}
	return errors.Join(all...)
}

func describe(x api.Problem) error { return fmt.Errorf("%s: %w", x.Doing, x.Err) }

func describeForRequest(x api.Problem) error {
	switch {
	case x.Kind == api.ProblemCall || x.Kind == api.ProblemCommand:
		return nil // these concern single entities, and delay no epoch
	case namesNoKey(x):
		return describe(x)
	}
	// The problem may wrap the refusal of another request, which this caller must not take for its own.
	return errkind.MarkFault(withheld{x})
}

// namesNoKey reports whether a problem comes from neither the program's code nor its data.
func namesNoKey(x api.Problem) bool {
	switch x.Kind {
	case api.ProblemMember, api.ProblemCertificate, api.ProblemMemory, api.ProblemDisk, api.ProblemWaiting:
		return true
	case api.ProblemStore: // a restore also decodes and migrates states
		requests := []string{CreateRecord, FindRecord, PutSegment, ReadTable}
		return slices.Contains(requests, strings.TrimPrefix(x.Doing, waitTo))
	}
	return false
}

// withheld is a problem without the text of its error. [errors.Is] and [errors.As] still find that error.
type withheld struct{ problem api.Problem }

func (e withheld) Error() string {
	return fmt.Sprintf("%s: see the status warning of the kind %s", e.problem.Doing, e.problem.Kind)
}

func (e withheld) Unwrap() error { return e.problem.Err }
