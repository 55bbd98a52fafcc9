//go:build slow

package sheaftest

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// CheckReply returns the error with which Answer fails the test, for a pointer to the method's reply.
func (e *Entity[S]) CheckReply(apply func(*entity.Turn, *S) error, reply any) error {
	return e.turn(&e.State, apply, inside.Cue{Reply: reply}).Fault
}

// CheckPart returns the error with which RunPart refuses its argument.
func CheckPart[S any](part any) error {
	_, _, err := methodOfPart[S](part)
	return err
}
