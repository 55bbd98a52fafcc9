package sheaftest

import (
	"fmt"
	"reflect"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// RunPart is [Entity.Run] for a later part of a command, such as [Effects].Next. It runs the method
// Answer and returns its reply, or else runs Apply.
//
// If the part is refused, its method Failed runs, as in a program. The effects are then those of Failed,
// with the steps of the part.
func (e *Entity[S]) RunPart(part any) (reply any, did Effects, err error) {
	e.t.Helper()
	apply, replied, err := methodOfPart[S](part)
	if err != nil {
		e.t.Fatal(err)
	}
	did, err = e.run(inside.Cue{Reply: replied}, apply, reflect.TypeOf(part).String())
	if err == nil && replied != nil && did.PostponedFor == 0 {
		reply = reflect.ValueOf(replied).Elem().Interface()
	}

	copied := reflect.New(reflect.TypeOf(part)) // Failed may have a pointer as its receiver
	copied.Elem().Set(reflect.ValueOf(part))
	if c, has := copied.Interface().(cleaner[S]); has && err != nil {
		cleanUp := func(t *entity.Turn, s *S) error {
			c.Failed(t, s, pending.Portable(err, e.errors))
			return nil
		}
		steps := did.Steps
		did, _ = e.run(inside.Cue{NoSteps: true}, cleanUp, "") // it cannot refuse
		did.Steps = steps
	}
	return reply, did, err
}

// cleaner is a part with the method Failed.
type cleaner[S any] interface {
	Failed(t *entity.Turn, state *S, err error)
}

// methodOfPart also returns a pointer to where the reply goes; nil for a method Apply.
func methodOfPart[S any](part any) (m method[S], reply any, _ error) {
	mistake := fmt.Errorf("%T is no command of %v: pass Effects.Next of a turn that has continued",
		part, reflect.TypeFor[S]())
	if part == nil {
		return nil, nil, mistake
	}
	answer := reflect.ValueOf(part).MethodByName("Answer")
	if !answer.IsValid() || !isAnswerOf[S](answer.Type()) {
		if command, is := part.(entity.Command[S]); is {
			return command.Apply, nil, nil
		}
		return nil, nil, mistake
	}
	replied := reflect.New(answer.Type().Out(0))
	m = func(t *entity.Turn, s *S) error {
		results := answer.Call([]reflect.Value{reflect.ValueOf(t), reflect.ValueOf(s)})
		replied.Elem().Set(results[0])
		err, _ := results[1].Interface().(error)
		return err
	}
	return m, replied.Interface(), nil
}

// isAnswerOf reports whether a function has the type of [entity.Question]'s method.
func isAnswerOf[S any](f reflect.Type) bool {
	takes := []reflect.Type{reflect.TypeFor[*entity.Turn](), reflect.TypeFor[*S]()}
	return f.NumOut() == 2 && f == reflect.FuncOf(takes, []reflect.Type{f.Out(0), reflect.TypeFor[error]()}, false)
}
