package natsjs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/connector"
)

// Config says what to read.
type Config struct {
	// Stream is the name of a stream with the retention Limits. It must exist.
	Stream string
	// Subjects are the subjects to read, perhaps with wildcards. Default: all. They are part of the name of the log.
	//
	// If you change Subjects later, Attach returns a *sheaf.LogError. To keep your position, set
	// Config.Log to the former name of the log, which the error quotes.
	Subjects []string
	// SkipDeleted lets the source continue at the oldest message if the server has deleted messages
	// that were not read. By default it stops with a [*sheaf.TrimmedError], even if these had other
	// subjects or were delete markers.
	SkipDeleted bool
	// Log names the log in place of the stream's name, subjects and time of creation. It lets a source continue at its position after the stream
	// was restored from a backup, or with other Subjects. A stream that is recreated between two runs is then no longer noticed.
	Log string
	// Logger is told of skipped messages, of a time of creation that has moved, and of a consumer of Start that is still in use. Default: silent.
	Logger *zap.Logger
	// Start says where the stream is first read. Default: at its oldest message.
	Start Start
}

// Open returns the source of a stream, for [sheaf.Instance.Attach]. It fails if the stream does not exist, or if its
// leader has not responded after ten to twenty seconds.
//
// If decode returns an error or panics, the source stops before the message. With App.RejectTo or
// App.DeadLetter, the message becomes a dead letter instead. But after [sheaf.ErrTryAgain] or an error of the
// network, the source always waits, and decode gets the message again. [ContextOf] gives decode a context.
// An event may refer to the bytes of its message, but decode must not change one that it has returned.
//
// The key of such a dead letter is the message's subject. A reader buffers up to 4 MiB of messages
// with their headers, or one larger message, besides those that it has already requested. It obeys
// the server's max_request_batch and the stream's limits for consumers, and skips the delete
// markers of SubjectDeleteMarkerTTL.
//
// For the timers, the reader asks the stream's leader once a second whether it has read
// everything. A server that is down, or cut off from the majority, delays timers. With App.IdleAfter,
// a timer can pass such a fault only in the seconds before Sheaf notices it.
func Open[E any](ctx context.Context, js jetstream.JetStream, c Config, decode func(jetstream.Msg) (E, error)) (sheaf.Source[E], error) {
	if js == nil || c.Stream == "" || decode == nil {
		return nil, fmt.Errorf("%w: js, Config.Stream or decode of natsjs.Open is missing", ErrConfig)
	}
	if err := c.Start.validate(); err != nil {
		return nil, err
	}
	if c.Start.kind != atOldest && len(parseLog(c.Log).base) > maxBase {
		return nil, fmt.Errorf("%w: with a Start, natsjs.Config.Log has at most %d bytes", ErrConfig, maxBase)
	}
	c.Subjects, c.Logger = slices.Compact(slices.Sorted(slices.Values(c.Subjects))), cmp.Or(c.Logger, zap.NewNop())
	s := &source[E]{opened: &opened{stream: stream{js, c.Stream}, config: c}, decode: decode}
	info, err := s.firstInfo(ctx)
	if err == nil {
		err = checkFilters(c.Subjects, &info.Config, js.Conn())
	}
	if err != nil {
		return nil, s.named(ctx, err)
	}
	s.first = info
	s.seen.Store(identityOf(info))
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	return s.asNew(ctx), nil
}

// opened is what all sources of one call of [Open] share.
type opened struct {
	stream
	config Config
	first  *jetstream.StreamInfo    // as of Open
	seen   atomic.Pointer[identity] // as of the last look
	cut    atomic.Pointer[error]    // the stream has lost its end; this stays, since other messages will get the same numbers
}

type source[E any] struct {
	*opened
	decode  func(jetstream.Msg) (E, error)
	log     logName
	noStart error // why the start is not known
}

func (s *source[E]) Log() string { return s.log.String() }

// asNew returns the source for a store that does not know it.
func (s *source[E]) asNew(ctx context.Context) *source[E] {
	start, err := s.config.Start.find(ctx, s.stream, &s.first.State, s.config.Logger)
	return &source[E]{s.opened, s.decode, s.config.newLog(s.first.Created, start), err}
}

var _ connector.Binder[sheaf.Source[int]] = (*source[int])(nil)

// Bind is called by Sheaf before it attaches the source under a name. It gets the logs that the store has, by the names of their sources.
// If another name has this log, Bind returns that log too, and Sheaf refuses to count it twice. A new start must be sealed, or a crash would move it.
func (s *source[E]) Bind(ctx context.Context, name string, logs map[string]string) (_ sheaf.Source[E], seal bool, _ error) {
	seal = s.config.Start.kind != atOldest
	candidates := []string{logs[name]}
	if logs[name] == "" {
		candidates = slices.Sorted(maps.Values(logs))
	}
	for _, text := range candidates {
		if l := parseLog(text); s.config.continues(l, s.first) {
			if l.base != s.config.newLog(s.first.Created, l.start).base {
				s.config.Logger.Warn("NATS reports a later time of creation for a stream that has older messages: it is read as the same log",
					zap.String("log", text), zap.Time("created", s.first.Created))
			}
			return &source[E]{opened: s.opened, decode: s.decode, log: l}, seal, nil
		}
	}
	if s.noStart == nil {
		return s, seal, nil
	}
	fresh := s.asNew(ctx)
	if fresh.noStart != nil {
		return nil, false, s.named(ctx, fresh.noStart)
	}
	return fresh, seal, nil
}

func (o *opened) named(ctx context.Context, err error) error {
	return fmt.Errorf("read NATS stream %.255q: %w", o.name, o.explained(ctx, err))
}

func (s *source[E]) Open(ctx context.Context, position uint64) (sheaf.Reader[E], error) {
	if s.noStart != nil {
		return nil, s.named(ctx, fmt.Errorf("%w; if the source has run before, attach it without a wrapper", s.noStart))
	}
	position = max(position, s.log.start)
	info, err := s.infoAfter(ctx, position)
	if err != nil {
		return nil, s.named(ctx, err)
	}
	c, err := consume(ctx, s.stream, &info.Config, s.config.Subjects, position)
	if err != nil {
		return nil, s.named(ctx, err)
	}
	atStart := position == s.log.start
	return &reader[E]{source: s, consumer: c, at: position, atStart: atStart, look: time.NewTimer(0)}, nil
}

// infoAfter returns the state of the stream, provided that it still has the messages after a position.
func (s *source[E]) infoAfter(ctx context.Context, position uint64) (*jetstream.StreamInfo, error) {
	if err := s.cut.Load(); err != nil {
		return nil, *err
	}
	info, err := s.info(ctx)
	if err != nil {
		return nil, err
	}
	if !s.seen.Load().matches(info) {
		return nil, fmt.Errorf("log %q: %w", s.Log(), ErrRecreated)
	}
	s.seen.Store(identityOf(info))
	switch {
	case info.State.LastSeq < position:
		err = fmt.Errorf("it was read to message %d, but ends at %d: NATS has lost messages; "+
			"restore them, or let it grow to that number and miss the messages between; then restart the program", position, info.State.LastSeq)
		if info.Config.Replicas <= 1 { // the leader of several replicas may only be late
			s.cut.Store(&err)
		}
		return nil, err
	case trimmed(position, &info.State) && !s.config.SkipDeleted:
		return nil, fmt.Errorf("%w, with natsjs.Config.SkipDeleted", &sheaf.TrimmedError{Position: position, First: info.State.FirstSeq})
	}
	return info, nil
}

func trimmed(position uint64, state *jetstream.StreamState) bool {
	return position > 0 && state.FirstSeq > position+1
}
