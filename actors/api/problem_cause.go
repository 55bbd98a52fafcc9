package api

import (
	"errors"

	"github.com/sheaf-go/sheaf/backend"
)

// causeJSON holds the errors of the store that a problem wraps, so that another process can give
// advice by the cause.
type causeJSON struct {
	Full     bool                   `json:",omitempty"`
	Corrupt  *backend.CorruptError  `json:",omitempty"`
	Missing  *backend.MissingError  `json:",omitempty"`
	Loss     *backend.LossError     `json:",omitempty"`
	Replaced *backend.ReplacedError `json:",omitempty"`
}

// causeOf returns nil for an error that wraps none of them.
func causeOf(err error) *causeJSON {
	c := causeJSON{Full: errors.Is(err, backend.ErrFull)}
	c.Corrupt, _ = errors.AsType[*backend.CorruptError](err)
	c.Missing, _ = errors.AsType[*backend.MissingError](err)
	c.Loss, _ = errors.AsType[*backend.LossError](err)
	c.Replaced, _ = errors.AsType[*backend.ReplacedError](err)
	if c == (causeJSON{}) {
		return nil
	}
	return &c
}

// errorWith returns an error with a text, which wraps the causes. The receiver may be nil.
func (c *causeJSON) errorWith(text string) error {
	if c == nil {
		return errors.New(text)
	}
	e := &reportedError{text: text}
	if c.Full {
		e.causes = append(e.causes, backend.ErrFull)
	}
	if c.Corrupt != nil {
		e.causes = append(e.causes, c.Corrupt)
	}
	if c.Missing != nil {
		e.causes = append(e.causes, c.Missing)
	}
	if c.Loss != nil {
		e.causes = append(e.causes, c.Loss)
	}
	if c.Replaced != nil {
		e.causes = append(e.causes, c.Replaced)
	}
	return e
}

// reportedError is the error of a problem in another process.
type reportedError struct {
	text   string
	causes []error
}

func (e *reportedError) Error() string   { return e.text }
func (e *reportedError) Unwrap() []error { return e.causes }
