package bridge

import (
	"errors"
	"slices"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// failure is what another node learns of an error: its text, which errors it is, and the details of the types that callers look for.
type failure struct {
	Text  string
	Kinds []uint64 `cbor:",omitempty"` // see [errkind.KindsOf]
	// Void says that the error is not [sheaf.ErrMayCount]. Without it the request may count.
	Void bool `cbor:",omitempty"`

	Update  *refusal      `cbor:",omitempty"`
	Bound   *BoundError   `cbor:",omitempty"`
	Message *MessageError `cbor:",omitempty"`
}

// refusal is a [sheaf.RefusedError].
type refusal struct {
	Producer string
	Position uint64
	Text     string
}

// maxText bounds the text of a failure, so that it always fits into a frame.
const maxText = 64 << 10

func textOf(err error) string {
	text := err.Error()
	return text[:min(len(text), maxText)]
}

// failureOf returns nil for nil. The declared errors are those of the app.
func failureOf(err error, declared []error) *failure {
	if err == nil {
		return nil
	}
	own := errkind.KindsOf(errkind.Portable(err, slices.Concat(errkind.Causes(err), declared, []error{sheaf.ErrMayCount})))
	remote := errkind.KindsOf(err) // of an error from another member
	f := &failure{Text: textOf(err), Kinds: slices.Concat(own, remote)}
	f.Void = !errors.Is(err, sheaf.ErrMayCount)
	if e, is := errors.AsType[*sheaf.RefusedError](err); is {
		f.Update = &refusal{e.Producer, e.Position, textOf(e.Err)}
	}
	f.Bound, _ = errors.AsType[*BoundError](err)
	f.Message, _ = errors.AsType[*MessageError](err)
	return f
}

func (f *failure) err() error {
	switch {
	case f == nil:
		return nil
	case f.Update != nil:
		cause := &errkind.Error{Text: f.Update.Text, Kinds: f.Kinds}
		return &sheaf.RefusedError{Producer: f.Update.Producer, Position: f.Update.Position, Err: cause}
	case f.Bound != nil:
		return f.Bound
	case f.Message != nil:
		return f.Message
	case f.Void:
		return &errkind.Error{Text: f.Text, Kinds: f.Kinds}
	}
	return errkind.MarkMayCount(&errkind.Error{Text: f.Text, Kinds: f.Kinds})
}
