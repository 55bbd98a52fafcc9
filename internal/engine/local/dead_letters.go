package local

import "github.com/asynkron/protoactor-go/actor"

// answerDeadLetters replaces what the library does with a message to an actor that has ended. The
// library also starts a goroutine to throttle its log, for which nobody can wait, and which would
// outlive the instance. Its subscriber cannot be removed, so the system gets an empty stream.
func answerDeadLetters(system *actor.ActorSystem) {
	system.EventStream = another(system.EventStream)
	system.EventStream.Subscribe(func(event any) {
		letter, is := event.(*actor.DeadLetterEvent)
		if !is {
			return
		}
		if letter.Sender != nil {
			system.Root.Send(letter.Sender, &actor.DeadLetterResponse{})
		}
		if watch, is := letter.Message.(*actor.Watch); is { // as of StopFuture
			watcher, _ := system.ProcessRegistry.Get(watch.Watcher)
			ended := &actor.Terminated{Who: letter.PID, Why: actor.TerminatedReason_NotFound}
			watcher.SendSystemMessage(watch.Watcher, ended)
		}
	})
}

// another returns a zero value of a type whose package the engine does not import.
func another[T any](*T) *T { return new(T) }
