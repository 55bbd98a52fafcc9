package layout

import "github.com/sheaf-go/sheaf/internal/base/hidden"

// Steps says which stored states the migrations of a program convert. The zero value stands for
// those of all older versions.
type Steps struct {
	Known bool // false with a function that may convert any version
	Reach int  // states of this version and of newer ones need no step
}

// StepsOf returns the steps of a backend.Program.
func StepsOf(program hidden.Carrier[Steps]) *Steps { return hidden.Of(program) }
