// Package safely calls functions of the user, so that a panic costs only the value that caused it.
package safely

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// Call returns the result of f for an argument. A panic becomes an error that begins with the name of the function, such as "the decoder".
func Call[A, R any](name string, f func(A) (R, error), argument A) (result R, err error) {
	defer Recover(name, &err)
	return f(argument)
}

// Do is Call for a function without an argument and a result.
func Do(name string, f func() error) (err error) {
	defer Recover(name, &err)
	return f()
}

// Recover is deferred by a function that calls one of the user's, and turns a panic into its error.
func Recover(name string, err *error) {
	if x := recover(); x != nil {
		*err = errkind.MarkFault(fmt.Errorf("%s panicked: %v", name, x))
	}
}
