package natsjs

import (
	"context"
	"errors"
	"slices"

	"github.com/nats-io/nats.go/jetstream"
)

// In a stream with SubjectDeleteMarkerTTL, the server appends a delete marker when the last message
// of a subject expires. The marker expires too, and leaves a sequence number without a message. That
// looks like a message which a sink published just before a crash. To tell them apart, the sink notes
// the numbers that it is about to use: see [mark.Ceiling].

// mostFenced is the number of tries in a row in which markers may come before a sink's message.
const mostFenced = 8

// isDeleteMarker reports whether the server wrote a message. One with data is a publisher's, which
// has copied the header.
func isDeleteMarker(m jetstream.Msg) bool {
	return len(m.Data()) == 0 && m.Headers().Get(jetstream.MarkerReasonHeader) != ""
}

// publishAmongMarkers is publish for a stream to which the server may append at any moment.
func (p publisher) publishAmongMarkers(ctx context.Context, all []outgoing) error {
	for fenced := 0; len(all) > 0; {
		if err := p.passMarkers(ctx, all[0].output); err != nil {
			return err
		}
		err := p.reserveAndPublish(ctx, all)
		if !errors.Is(err, ErrFenced) {
			return err
		}
		// Go on with the messages that the stream has not taken.
		taken := 1 + slices.IndexFunc(all, func(o outgoing) bool { return o.position.String() == p.Position })
		all = all[taken:]
		fenced++
		if taken > 0 {
			fenced = 0
		}
		if fenced == mostFenced {
			return err
		}
	}
	return nil
}

// passMarkers moves the bookmark to the end of the stream, unless the output has another position there.
func (p publisher) passMarkers(ctx context.Context, output string) error {
	info, err := p.in.info(ctx)
	if err != nil || info.State.LastSeq == p.Sequence {
		return err
	}
	end, at, err := p.in.resume(ctx, output)
	if err != nil {
		return err
	}
	if at.String() != p.Position {
		return ErrFenced
	}
	*p.bookmark = *end
	return nil
}

func (p publisher) reserveAndPublish(ctx context.Context, all []outgoing) error {
	p.Ceiling = max(p.Ceiling, p.Sequence+uint64(len(all))+1)
	if err := p.save(ctx); err != nil {
		return err
	}
	if err := p.publish(ctx, all); err != nil {
		return err
	}
	p.Ceiling = p.Sequence + 1 // these messages have fenced every earlier try that is still in flight
	return nil
}
