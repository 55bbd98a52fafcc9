// Package hidden lets a public type of the engine carry a value that programs cannot reach, so that it is not promised.
package hidden

// Value is embedded under an unexported alias.
type Value[T any] struct{ value T }

func (v *Value[T]) reach() *T { return &v.value }

// Of returns the value that a struct embeds.
func Of[T any](in interface{ reach() *T }) *T { return in.reach() }
