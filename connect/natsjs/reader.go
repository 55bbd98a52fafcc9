package natsjs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
	"github.com/sheaf-go/sheaf/internal/codec/lenient"
	"github.com/sheaf-go/sheaf/internal/connector"
)

const (
	lookEvery = time.Second
	// mostVain is the number of looks in a row at which the stream may have a message that the consumer does not bring.
	mostVain = 3
)

var errDecoding = errors.New("the decoder of a NATS source is slow or hangs: check what it waits for, and let it use natsjs.ContextOf")

// reader decodes what a consumer brings. A consumer skips deleted messages and falls silent when it is lost, so the reader asks the
// stream about every gap and every silence.
type reader[E any] struct {
	source   *source[E]
	consumer *consumer
	look     *time.Timer
	ready    []message
	at, end  uint64
	goal     sheaf.Progress // an end of the stream and its time, which the reader has not reached yet
	vain     int            // looks in a row at which a message was due
	checked  bool           // the consumer is known to belong to the source's stream

	// The engine knows no position after the start, so the next message is the header; see package lenient.
	atStart bool
}

func (r *reader[E]) Read(ctx context.Context, events []E, positions []uint64) (n int, err error) {
	for len(r.ready) == 0 {
		var reached *sheaf.Progress
		select {
		case m := <-r.consumer.messages:
			err = r.take(ctx, m)
		case <-r.look.C:
			reached, err = r.lookAhead(ctx)
			r.look.Reset(lookEvery)
			if len(r.ready) > 0 { // it has bypassed a message, and more such messages may follow
				r.look.Reset(0)
			}
		case <-ctx.Done():
			return 0, ctx.Err()
		}
		if err != nil {
			return 0, r.source.named(ctx, err)
		}
		if reached != nil {
			r.atStart = r.atStart && reached.Position <= r.source.log.start
			return 0, reached
		}
	}
	defer waiting.For(ctx, errDecoding)()
	for ; n < len(events) && len(r.ready) > 0; n++ {
		if ctx.Err() != nil {
			return n, ctx.Err()
		}
		m := &r.ready[0]
		r.ready, positions[n], m.ctx = r.ready[1:], m.sequence, ctx
		if r.atStart {
			m.ctx = lenient.AsHeader(ctx)
			r.atStart = false
		}
		if events[n], err = safely.Call("the decoder", r.source.decode, jetstream.Msg(m)); err != nil {
			return n, m.undecodable(err)
		}
	}
	return n, nil
}

// take makes the next messages ready. The oldest are deleted first, so it is enough to ask about the first gap.
func (r *reader[E]) take(ctx context.Context, first jetstream.Msg) error {
	all, missed := r.consumer.batch(first)
	asked := false
	for _, m := range all {
		if m.sequence <= r.at {
			continue // deleted while in flight, and passed
		}
		if !r.checked || !asked && m.sequence != r.at+1 {
			if _, err := r.check(ctx); err != nil {
				return err
			}
			asked = r.at > 0
		}
		r.at, r.vain = m.sequence, 0
		if !isDeleteMarker(m) {
			r.ready = append(r.ready, m)
		}
	}
	if missed == nil {
		return nil
	}
	next, err := r.next(ctx)
	if err != nil {
		return err
	}
	if next == nil || !r.consumer.cannotBring(next) {
		return missed
	}
	return r.bypass(ctx, next)
}

// bypass makes ready the next message, which no consumer can bring, and starts a consumer after it.
func (r *reader[E]) bypass(ctx context.Context, m *stored) error {
	info, err := r.check(ctx)
	if err != nil {
		return err
	}
	r.consumer.close()
	c, err := consume(ctx, r.source.stream, &info.Config, r.source.config.Subjects, m.Sequence)
	if err != nil {
		return err
	}
	r.ready = append(r.ready, message{Msg: fetched{m, r.source.name}, sequence: m.Sequence})
	r.consumer, r.at, r.vain, r.checked = c, m.Sequence, 0, false
	return nil
}

// check fails if the stream no longer has the messages that follow.
func (r *reader[E]) check(ctx context.Context) (*jetstream.StreamInfo, error) {
	info, err := r.source.infoAfter(ctx, r.at)
	if err != nil {
		return nil, err
	}
	if r.checked, r.end = true, info.State.LastSeq; trimmed(r.at, &info.State) {
		r.source.config.Logger.Warn("skipping messages that NATS has deleted",
			zap.String("stream", r.source.name), zap.Uint64("from", r.at+1), zap.Uint64("to", info.State.FirstSeq-1))
	}
	return info, nil
}

// lookAhead returns an end of the stream that the reader has reached; nil if there is none.
func (r *reader[E]) lookAhead(ctx context.Context) (*sheaf.Progress, error) {
	asked := time.Now()
	info, err := r.check(ctx)
	if err != nil {
		return nil, err
	}
	now := sheaf.Progress{Position: r.end, CaughtUp: asked.Add(-unconfirmedFor(info))}
	var next *stored
	if r.at < r.end {
		if next, err = r.next(ctx); err != nil {
			return nil, err
		}
	}
	reached := r.goal
	switch refusal := r.consumer.refusal.Load(); {
	case next == nil || next.Sequence > now.Position:
		reached = now
	case r.consumer.cannotBring(next):
		return nil, r.bypass(ctx, next)
	case refusal != nil && r.vain > 0:
		return nil, fmt.Errorf("%w; a pull request failed, so check the limits for consumers if this repeats: %w", errMissed, *refusal)
	case r.vain == mostVain:
		return nil, errMissed
	case r.goal.CaughtUp.IsZero():
		r.goal = now
		fallthrough
	case next.Sequence <= r.goal.Position:
		r.vain++
		return nil, nil
	}
	r.goal, r.at = now, max(r.at, reached.Position)
	reached.Position = r.at
	return &reached, nil
}

// next asks the stream for this reader's next message; nil if there is none.
func (r *reader[E]) next(ctx context.Context) (next *stored, _ error) {
	subjects := r.source.config.Subjects
	if len(subjects) == 0 {
		subjects = []string{">"}
	}
	for _, subject := range subjects {
		m, err := r.source.find(ctx, query{r.at + 1, subject})
		if err != nil {
			return nil, err
		}
		if m != nil && (next == nil || m.Sequence < next.Sequence) {
			next = m
		}
	}
	_, err := r.check(ctx) // messages may have been deleted meanwhile
	return next, err
}

// End implements [sheaf.Ender].
func (r *reader[E]) End() uint64 { return max(r.end, r.at) }

func (r *reader[E]) Close() error {
	r.consumer.close()
	return nil
}

var _ connector.BadRecordPasser = (*reader[int])(nil)

// PassesBadRecords tells Sheaf that no failure of this reader is the fault of one event.
func (*reader[E]) PassesBadRecords() {}

// GivesFreshEvents tells Sheaf that it need not copy the events.
func (*reader[E]) GivesFreshEvents() {}
