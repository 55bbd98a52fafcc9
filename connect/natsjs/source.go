package natsjs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
)

// Config says what to read.
type Config struct {
	// Stream is the name of a stream with the retention Limits. It must exist.
	Stream string
	// Subjects are those that are read, perhaps with wildcards; default: all. They are part of the name of the log.
	Subjects []string
	// SkipDeleted lets the source go on at the oldest message if the server has deleted messages that were not read. By default it stops with a
	// [*sheaf.TrimmedError].
	SkipDeleted bool
	// Log names the log in place of the stream's name, subjects and time of creation. It lets a source go on at its position after the stream
	// was restored from a backup, or with other Subjects. A stream that is created anew between two runs is then no longer noticed.
	Log string
	// Logger is told of skipped messages. Default: silent.
	Logger *zap.Logger
}

// Open returns the source of a stream, for [sheaf.Instance.Attach]. It fails if the stream does not exist, or no server answers within ten
// seconds. If decode returns an error or panics, the message goes to the app's dead letters.
func Open[E any](ctx context.Context, js jetstream.JetStream, c Config, decode func(jetstream.Msg) (E, error)) (sheaf.Source[E], error) {
	if js == nil || c.Stream == "" || decode == nil {
		return nil, fmt.Errorf("%w: js, Config.Stream or decode of natsjs.Open is missing", ErrConfig)
	}
	c.Subjects, c.Logger = slices.Compact(slices.Sorted(slices.Values(c.Subjects))), cmp.Or(c.Logger, zap.NewNop())
	s := &source[E]{stream: stream{js, c.Stream}, config: c, decode: decode}
	info, err := s.info(ctx)
	if err == nil {
		s.created, err = info.Created, checkSubjects(c.Subjects, &info.Config)
	}
	if err != nil {
		return nil, s.named(ctx, err)
	}
	return s, nil
}

// checkSubjects refuses a subject that no message of a stream can have. The server would deliver nothing, without a word.
func checkSubjects(wanted []string, c *jetstream.StreamConfig) error {
	if c.Mirror != nil || len(c.Sources) > 0 || c.SubjectTransform != nil {
		return nil
	}
	for _, subject := range wanted {
		if !slices.ContainsFunc(c.Subjects, func(has string) bool { return overlap(has, subject) }) {
			return fmt.Errorf("%w: it has the subjects %q, and none matches %q", ErrConfig, c.Subjects, subject)
		}
	}
	return nil
}

// overlap reports whether a subject can match two patterns.
func overlap(a, b string) bool {
	x, y := strings.Split(a, "."), strings.Split(b, ".")
	for i := range min(len(x), len(y)) {
		if x[i] == ">" || y[i] == ">" {
			return true
		}
		if x[i] != y[i] && x[i] != "*" && y[i] != "*" {
			return false
		}
	}
	return len(x) == len(y)
}

type source[E any] struct {
	stream
	config  Config
	decode  func(jetstream.Msg) (E, error)
	created time.Time
	cut     atomic.Pointer[error] // the stream has lost its end; this stays, since other messages will get the same numbers
}

func (s *source[E]) Log() string {
	name := strings.Join(append([]string{s.name}, s.config.Subjects...), " ")
	if len(name) > 200 {
		name = fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	}
	return cmp.Or(s.config.Log, fmt.Sprintf("nats %s, created %s", name, s.created.UTC().Format(time.RFC3339Nano)))
}

func (s *source[E]) named(ctx context.Context, err error) error {
	return fmt.Errorf("read NATS stream %q: %w", s.name, s.explained(ctx, err))
}

func (s *source[E]) Open(ctx context.Context, position uint64) (sheaf.Reader[E], error) {
	if _, err := s.stateBehind(ctx, position); err != nil {
		return nil, s.named(ctx, err)
	}
	c, err := consume(ctx, s.stream, s.config.Subjects, position)
	if err != nil {
		return nil, s.named(ctx, err)
	}
	return &reader[E]{source: s, consumer: c, at: position, look: time.NewTimer(0)}, nil
}

// stateBehind returns the state of the stream, provided that it still has what follows a position.
func (s *source[E]) stateBehind(ctx context.Context, position uint64) (*jetstream.StreamState, error) {
	if err := s.cut.Load(); err != nil {
		return nil, *err
	}
	info, err := s.info(ctx)
	switch {
	case err != nil:
		return nil, err
	case !info.Created.Equal(s.created):
		return nil, fmt.Errorf("log %q: %w", s.Log(), ErrRecreated)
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
	return &info.State, nil
}

func trimmed(position uint64, state *jetstream.StreamState) bool {
	return position > 0 && state.FirstSeq > position+1
}
