package bridge

import "github.com/asynkron/protoactor-go/actor"

// letter is a message with its sender.
type letter struct {
	message any
	sender  *actor.PID // nil if no answer is expected
}

func letterOf(c actor.Context) letter { return letter{c.Message(), c.Sender()} }

// refuse sends a refusal to the sender. Only a frame can reach another node: remote would lose a
// [*Refused], and with it the messages of other actors that it sends at the same time.
func (l letter) refuse(system *actor.ActorSystem, why error) {
	if _, framed := frameOf(l.message, requestURL); framed || !isLocal(system, l.sender) {
		system.Root.Send(l.sender, reply{Failure: failureOf(why, nil)}.frame())
	} else {
		system.Root.Send(l.sender, &Refused{Err: why})
	}
}

// AsRefused reports whether a message is the refusal of a bridge, an inlet or a relay, and returns it.
// An actor on another node gets a refusal as a protobuf Any, which AsRefused unpacks.
func AsRefused(message any) (*Refused, bool) {
	if data, framed := frameOf(message, replyURL); framed {
		if got, err := decode[reply](data); err == nil && got.Failure != nil {
			return &Refused{Err: got.Failure.err()}, true
		}
	}
	refused, is := message.(*Refused)
	return refused, is
}
