//go:build slow

package entity_test

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/base/optional"
)

// The types of this file misdeclare each optional method: with another result, with a pointer receiver,
// or for another kind. For a source or a sink, that is another type of argument.

type (
	aCommand  struct{}
	aQuestion struct{}
	aRequest  struct{}
	aReader   struct{}
	aSink     struct{}
)

func (aCommand) Apply(*entity.Turn, *Account) error                         { return nil }
func (aQuestion) Answer(*entity.Turn, *Account) (int, error)                { return 0, nil }
func (aRequest) Done(*entity.Turn, *Account, bool, error)                   {}
func (aSink) Emit(context.Context, sheaf.Messages[string]) error            { return nil }
func (aReader) Close() error                                                { return nil }
func (aReader) Read(context.Context, []entity.Event, []uint64) (int, error) { return 0, io.EOF }

type (
	applyResult    struct{ aQuestion }
	applyPointer   struct{ aQuestion }
	applyKind      struct{ aQuestion }
	refusedResult  struct{}
	refusedPointer struct{}
	refusedKind    struct{}
	refusedRequest struct{ aRequest }
	passesResult   struct{ aCommand }
	passesPointer  struct{ aCommand }
	passesKind     struct{ aRequest }
	groupResult    struct{ aRequest }
	groupPointer   struct{ aRequest }
	groupKind      struct{ aCommand }
	endResult      struct{ aReader }
	endPointer     struct{ aReader }
	endKind        struct{ aReader }
	resumeResult   struct{ aSink }
	resumePointer  struct{ aSink }
	resumeKind     struct{ aSink }
	batchResult    struct{ aSink }
	batchPointer   struct{ aSink }
	batchKind      struct{ aSink }
)

func (applyResult) Apply(*entity.Turn, *Account)         {}
func (*applyPointer) Apply(*entity.Turn, *Account) error { return nil }
func (applyKind) Apply(*entity.Turn, *Ledger) error      { return nil }

func (refusedResult) Apply(*entity.Turn, *Account) error            { return errFunds }
func (refusedResult) Refused(*entity.Turn, *Account, error) error   { return nil }
func (refusedPointer) Apply(*entity.Turn, *Account) error           { return errFunds }
func (*refusedPointer) Refused(_ *entity.Turn, a *Account, _ error) { a.Results = []string{"refused"} }
func (refusedKind) Apply(*entity.Turn, *Account) error              { return errFunds }
func (refusedKind) Refused(*entity.Turn, *Ledger, error)            {}
func (refusedRequest) Refused(*entity.Turn, *Account, error)        {}

func (passesResult) Passes() bool { return true }
func (*passesPointer) Passes()    {}
func (passesKind) Passes()        {}

func (groupResult) CallGroup() (string, error) { return "own", nil }
func (*groupPointer) CallGroup() string        { return "own" }
func (groupKind) CallGroup() string            { return "own" }

func (endResult) End() int64               { return 0 }
func (*endPointer) End() uint64            { return 0 }
func (endKind) End(context.Context) uint64 { return 0 }

func (resumeResult) Resume(context.Context, string) (string, error) { return "", nil }
func (*resumePointer) Resume(context.Context, string) (at sheaf.MessagePosition, _ error) {
	return at, nil
}
func (resumeKind) Resume(context.Context) (at sheaf.MessagePosition, _ error) { return at, nil }

func (batchResult) EmitBatch(context.Context, []sheaf.Messages[string])         {}
func (*batchPointer) EmitBatch(context.Context, []sheaf.Messages[string]) error { return nil }
func (batchKind) EmitBatch(context.Context, []sheaf.Messages[int]) error        { return nil }

// provoke lets an account make the call or send the command that the app provides.
type (
	provoke     struct{}
	provocation func(*entity.Turn)
)

func (provoke) Apply(t *entity.Turn, a *Account) error {
	a.Cents++
	entity.Use[provocation](t)(t)
	return nil
}

// misuse opens an app with a misdeclared method, uses it, and returns all that the program learns.
type misuse func(*branch) string

func (b *branch) misuse(app bankApp, use func()) string {
	if err := b.tryOpen(app); err != nil {
		return "Open: " + err.Error()
	}
	use()
	pass(time.Second)
	learnt := fmt.Sprint(b.account("a").Results)
	for _, p := range b.in.Status().Problems {
		learnt += fmt.Sprintf("%s: %v", p.Kind, p.Err)
	}
	return learnt
}

func listing(part entity.Part, do provocation) misuse {
	return func(b *branch) string {
		app := entity.NewApp[Bank]("bank", part, entity.Applies[provoke](), entity.Provide(do))
		return b.misuse(app, func() { b.do(entity.Telling("a", provoke{})) })
	}
}

func asking[Q entity.Question[Account, int]]() misuse {
	return listing(entity.Answers[Q](), func(*entity.Turn) {})
}

func sending[C entity.Command[Account]]() misuse {
	return listing(entity.Applies[C](), func(t *entity.Turn) { entity.Send(t, "b", *new(C)) })
}

// calling reports the group of the call too.
func calling[Q entity.Request[Account, bool]]() misuse {
	return func(b *branch) string {
		wait := func(ctx context.Context, _ string, _ Q) (bool, error) {
			<-ctx.Done()
			return false, ctx.Err()
		}
		learnt := listing(entity.Calls(wait, entity.CallLimits{}), func(t *entity.Turn) { entity.Call(t, *new(Q)) })(b)
		if strings.HasPrefix(learnt, "Open: ") {
			return learnt
		}
		return fmt.Sprintf("%s group %q", learnt, operator{b}.items("")[0].Head.Group)
	}
}

// passing reports whether a command returns while its entity is held.
func passing[C entity.Command[Account]](b *branch) string {
	b.open(stepsApp(nil, nil, entity.Applies[C]()))
	nap, began := b.begin("a", act{"nap", "5s"}), time.Now()
	b.do(entity.Telling("a", *new(C)))
	defer nap()
	return map[bool]string{true: "[passed]", false: "[queued]"}[time.Since(began) < time.Second]
}

func emitting(sink sheaf.Sink[string]) misuse {
	return func(b *branch) string {
		app := entity.NewApp[Bank]("bank", entity.Applies[provoke]())
		app.Outputs = append(app.Outputs, sheaf.NewOutput[string]("mails").To(sink))
		return b.misuse(app, func() {})
	}
}

// oneReader is a source.
type oneReader struct{ reader sheaf.Reader[entity.Event] }

func (oneReader) Log() string { return "log" }

func (s oneReader) Open(context.Context, uint64) (sheaf.Reader[entity.Event], error) {
	return s.reader, nil
}

func reading(reader sheaf.Reader[entity.Event]) misuse {
	return func(b *branch) string {
		return b.misuse(entity.NewApp[Bank]("bank", entity.Applies[provoke]()), func() {
			_, err := b.in.Attach(b.t.Context(), "log", oneReader{reader})
			must(b.t, err)
		})
	}
}

func TestEachOptionalMethodIsUsedOrNamed(t *testing.T) {
	const signature, receiver, place = "is never called: declare it as", "has a pointer receiver", "is never called: only"
	for _, c := range []struct {
		method optional.Method
		misuse misuse
		want   string
	}{
		{optional.Apply, asking[applyResult](), signature},
		{optional.Apply, asking[applyPointer](), receiver},
		{optional.Apply, asking[applyKind](), signature},
		{optional.Refused, sending[refusedResult](), "must be Refused("},
		{optional.Refused, sending[refusedPointer](), "[refused]"},
		{optional.Refused, sending[refusedKind](), "Refused has not run, since that takes a sender of the kind Ledger"},
		{optional.Refused, calling[refusedRequest](), place},
		{optional.Passes, sending[passesResult](), signature},
		{optional.Passes, passing[passesPointer], "[passed]"},
		{optional.Passes, calling[passesKind](), place},
		{optional.CallGroup, calling[groupResult](), signature},
		{optional.CallGroup, calling[groupPointer](), `[] group "own"`},
		{optional.CallGroup, sending[groupKind](), place},
		{optional.End, reading(endResult{}), signature},
		{optional.End, reading(endPointer{}), receiver},
		{optional.End, reading(endKind{}), signature},
		{optional.Resume, emitting(resumeResult{}), signature},
		{optional.Resume, emitting(resumePointer{}), receiver},
		{optional.Resume, emitting(resumeKind{}), signature},
		{optional.EmitBatch, emitting(batchResult{}), signature},
		{optional.EmitBatch, emitting(batchPointer{}), receiver},
		{optional.EmitBatch, emitting(batchKind{}), signature},
	} {
		t.Run(c.method.Name(), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				got, isUsed := c.misuse(b), strings.HasPrefix(c.want, "[")
				if !strings.Contains(got, c.want) || !isUsed && !strings.Contains(got, c.method.Name()) {
					t.Errorf("got %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestTellInsideATurnIsNamed(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		tell := func(*entity.Turn) { _ = entity.Tell(t.Context(), b.in, "b", aCommand{}) }
		parts := []entity.Part{entity.Applies[aCommand](), entity.Applies[provoke](), entity.Provide[provocation](tell)}
		b.open(entity.NewApp[Bank]("bank", parts...))
		_, err := b.sender.Send(t.Context(), entity.Telling("a", provoke{}))
		must(t, err)
		for _, kind := range []api.ProblemKind{api.ProblemBlocked, api.ProblemAdvice} {
			pass(8 * time.Second)
			named := func(p sheaf.Problem) bool {
				return p.Kind == kind && strings.Contains(p.Err.Error(), "use entity.Send")
			}
			want(t, string(kind), slices.ContainsFunc(b.in.Status().Problems, named), true)
		}
	})
}
