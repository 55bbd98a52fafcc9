package entity

import (
	"fmt"
	"reflect"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/base/panicplace"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// panicked is the error of a turn that has failed for a fault of the program, and was undone.
// Unlike an error that the method returns, it is no refusal: a command from another entity then
// waits for a release that mends the fault.
type panicked struct{ error }

func (e *panicked) Unwrap() error      { return e.error }
func (*panicked) Is(target error) bool { return target == errkind.ErrFault }

// IsBug implements [errkind.Panic]. A command that panics after a step keeps its hold, so its caller
// never gets this error. One that needs a later release is refused as an unknown command is.
func (e *panicked) IsBug() bool { return !needsLaterRelease(e) }

// runSafely runs a method, so that a panic costs only this turn, and no restart of the vnode.
func runSafely(r runnable, t *Turn, field unsafe.Pointer) (err error) {
	defer recoverTurn(&err)
	return r.run(t, field)
}

// recoverTurn is deferred around code of the program, and turns a panic into a [panicked].
func recoverTurn(err *error) {
	switch value := recover().(type) {
	case nil:
	case error:
		if value == steps.ErrRunEnded {
			*err = value
			return
		}
		*err = &panicked{fmt.Errorf("it panicked at %s: %w", panicPlace(), value)}
	default:
		*err = &panicked{fmt.Errorf("it panicked at %s: %v", panicPlace(), value)}
	}
}

// panicPlace returns the innermost place outside Go's runtime and this library of a panic that is
// being recovered.
func panicPlace() string {
	own := reflect.TypeFor[Turn]().PkgPath() + "."
	ofSteps := reflect.TypeFor[steps.Run]().PkgPath() + "."
	return panicplace.Outside(own, ofSteps)
}
