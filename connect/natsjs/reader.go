package natsjs

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
)

const (
	lookEvery = time.Second
	// mostVain is the number of looks in a row at which the stream may have a message that the consumer does not bring.
	mostVain = 3
)

// reader decodes what a consumer brings. A consumer passes over deleted messages and falls silent when it is lost, so the reader asks the
// stream about every gap and every silence.
type reader[E any] struct {
	source   *source[E]
	consumer *consumer
	look     *time.Timer
	ready    []message
	at, end  uint64
	goal     sheaf.Progress // an end of the stream and its time, which the reader has not reached yet
	vain     int
	checked  bool // the consumer is known to belong to the source's stream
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
		case <-ctx.Done():
			return 0, ctx.Err()
		}
		if err != nil {
			return 0, r.source.named(ctx, err)
		}
		if reached != nil {
			return 0, reached
		}
	}
	for ; n < len(events) && len(r.ready) > 0; n++ {
		m := r.ready[0]
		r.ready, positions[n] = r.ready[1:], m.sequence
		if events[n], err = r.event(m.Msg); err != nil {
			return n, &sheaf.UndecodableError{Position: m.sequence, Data: m.Data(), Err: err}
		}
	}
	return n, nil
}

func (r *reader[E]) event(m jetstream.Msg) (_ E, err error) {
	defer func() {
		if x := recover(); x != nil {
			err = fmt.Errorf("the decoder panicked: %v", x)
		}
	}()
	return r.source.decode(m)
}

// take makes the next messages ready. The oldest are deleted first, so it is enough to ask about the first gap.
func (r *reader[E]) take(ctx context.Context, first jetstream.Msg) error {
	all, err := r.consumer.batch(first)
	asked := false
	for _, m := range all {
		if m.sequence <= r.at {
			continue // deleted on its way here, and passed
		}
		if !r.checked || !asked && m.sequence != r.at+1 {
			if err := r.check(ctx); err != nil {
				return err
			}
			asked = r.at > 0
		}
		r.ready, r.at, r.vain = append(r.ready, m), m.sequence, 0
	}
	return err
}

// check fails if the stream no longer has what follows.
func (r *reader[E]) check(ctx context.Context) error {
	state, err := r.source.stateBehind(ctx, r.at)
	if err != nil {
		return err
	}
	if r.checked, r.end = true, state.LastSeq; trimmed(r.at, state) {
		r.source.config.Logger.Warn("skipping messages that NATS has deleted",
			zap.String("stream", r.source.name), zap.Uint64("from", r.at+1), zap.Uint64("to", state.FirstSeq-1))
	}
	return nil
}

// lookAhead returns an end of the stream that the reader has reached; nil if there is none.
func (r *reader[E]) lookAhead(ctx context.Context) (*sheaf.Progress, error) {
	now := sheaf.Progress{CaughtUp: time.Now()}
	if err := r.check(ctx); err != nil {
		return nil, err
	}
	now.Position = r.end
	next, err := r.next(ctx)
	if err != nil {
		return nil, err
	}
	reached := r.goal
	switch {
	case next > now.Position:
		reached = now
	case r.vain == mostVain:
		return nil, errMissed
	case r.goal.CaughtUp.IsZero():
		r.goal = now
		fallthrough
	case next <= r.goal.Position:
		r.vain++
		return nil, nil
	}
	r.goal, r.at = now, max(r.at, reached.Position)
	reached.Position = r.at
	return &reached, nil
}

// next returns a sequence number before which the stream has nothing more for this reader, up to its known end.
func (r *reader[E]) next(ctx context.Context) (uint64, error) {
	next, subjects := uint64(math.MaxUint64), r.source.config.Subjects
	if r.at >= r.end {
		return next, nil
	}
	if len(subjects) == 0 {
		subjects = []string{">"}
	}
	for _, subject := range subjects {
		m, err := r.source.find(ctx, query{r.at + 1, subject})
		if err != nil {
			return 0, err
		}
		if m != nil {
			next = min(next, m.Sequence)
		}
	}
	return next, r.check(ctx) // they may have been deleted meanwhile
}

// End implements [sheaf.Ender].
func (r *reader[E]) End() uint64 { return max(r.end, r.at) }

func (r *reader[E]) Close() error {
	r.consumer.close()
	return nil
}

// PassesBadRecords tells Sheaf that no failure of this reader is the fault of one event.
func (*reader[E]) PassesBadRecords() {}
