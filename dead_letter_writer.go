package sheaf

import (
	"sync"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
	"github.com/sheaf-go/sheaf/internal/partition/deadletter"
	"github.com/sheaf-go/sheaf/vnode"
)

// letterWriter returns how the engine makes dead letters; nil if only the hook takes rejected events.
func (a *setup[K, E, S]) letterWriter() *deadletter.Writer[E] {
	if a.RejectTo == nil && a.DeadLetter != nil {
		return nil
	}

	// Most apps never make a letter, and need not pay for its codecs.
	letters := sync.OnceValue(newLetterMaker[E])
	w := &deadletter.Writer[E]{
		Encode: func(l deadletter.Letter[E], limit int) []byte { return letters().encode(l, limit) },
		Show:   func(message []byte) deadletter.Shown { return letters().show(message) },
		Reads:  func(message []byte) bool { return letters().reads(message) },
	}
	if a.RejectTo != nil {
		w.Output = a.RejectTo.name
	}
	return w
}

// letterMaker encodes letters as the output RejectTo does, so that those of the store can be passed on to one.
type letterMaker[E any] struct {
	plain, strict Codec[DeadLetter[E]]
	losesEvents   bool // their type has parts that the codec would leave out in silence
}

func newLetterMaker[E any]() *letterMaker[E] {
	_, faults := vnode.Shape[E](nil)
	m := &letterMaker[E]{plain: DeadLetter[E]{}.ownCodec(), losesEvents: len(faults) > 0}
	m.strict = m.plain // a protobuf message keeps the fields that it does not know
	if !protovalue.Is[E]() {
		m.strict = codec.NewStrict[DeadLetter[E]]()
	}
	return m
}

func (c *letterMaker[E]) encode(l deadletter.Letter[E], limit int) []byte {
	d := deadLetterOf(l)
	if c.losesEvents && d.Event != nil {
		d.shorten()
	}
	encode := func(d *DeadLetter[E]) ([]byte, error) { return c.plain.Append(nil, d) }
	for {
		message, err := safely.Call("the codec", encode, &d)
		if err == nil && len(message) <= limit || !d.shorten() {
			return message
		}
	}
}

func (c *letterMaker[E]) show(message []byte) deadletter.Shown {
	var d DeadLetter[E]
	if err := safely.Do("the codec", func() error { return c.plain.Decode(message, &d) }); err != nil {
		return deadletter.Shown{Reason: "its letter cannot be read: " + err.Error()}
	}
	for { // JSON lacks some values, such as NaN
		line, err := safely.Call("the codec", protovalue.ToJSON[DeadLetter[E]], d)
		if err == nil || !d.shorten() {
			return deadletter.Shown{Line: line, Reason: d.Reason}
		}
	}
}

func (c *letterMaker[E]) reads(message []byte) bool {
	return safely.Do("the codec", func() error { return c.strict.Decode(message, new(DeadLetter[E])) }) == nil
}
