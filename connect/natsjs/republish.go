package natsjs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

// RePublish copies a message with its headers. A listener, which is a stream that stores the republished subject, checks the sink's
// conditions again, and silently drops the message if one fails. Fencing needs only the expected sequence number. So if there is a
// listener, the sink sends no other condition, and makes sure that the listener has the same sequence number as the sink's stream.

// listenerTime is how long a listener may lag.
const listenerTime = 3 * time.Second

// listeners finds the listeners of a sink's stream.
type listeners struct {
	stream
	forbidden bool // the user may not list streams
}

// inStep reports whether a stream listens to some messages. It fails if a listener does not end where the bookmark does.
func (l *listeners) inStep(ctx context.Context, b *bookmark, some []outgoing) (listens bool, _ error) {
	if b.info.Config.RePublish == nil || len(some) == 0 {
		return false, nil
	}
	for end := time.Now().Add(listenerTime); ; {
		all, err := l.of(ctx, &b.info.Config, some)
		i := slices.IndexFunc(all, func(s jetstream.StreamInfo) bool { return s.State.LastSeq != b.Sequence })
		if err != nil || i < 0 {
			return len(all) > 0, err
		}
		if time.Now().After(end) {
			if info, err := l.info(ctx); err != nil || info.State.LastSeq != b.Sequence {
				return true, cmp.Or(err, ErrFenced)
			}
			return true, fmt.Errorf("%w: it republishes to stream %q, which drops the sink's messages because it ends at %d and not at %d: "+
				"remove RePublish, and add %q to the Sources of that stream", ErrConfig, all[i].Config.Name, all[i].State.LastSeq, b.Sequence, l.name)
		}
		if err := backoff.Pause(ctx, listenerTime/100); err != nil {
			return true, err
		}
	}
}

// of returns the streams that get a copy of any of some messages.
func (l *listeners) of(ctx context.Context, c *jetstream.StreamConfig, some []outgoing) ([]jetstream.StreamInfo, error) {
	all, err := l.list(ctx, destination(c.RePublish, ""))
	return slices.DeleteFunc(all, func(s jetstream.StreamInfo) bool {
		return c.SubjectTransform == nil && !slices.ContainsFunc(some, func(o outgoing) bool {
			subject := o.encoded.Subject
			return overlap(cmp.Or(c.RePublish.Source, ">"), subject) && overlapsAny(s.Config.Subjects, destination(c.RePublish, subject))
		}) || s.Config.Name == l.name
	}), err
}

// list returns the streams with subjects that overlap a pattern. A server does not answer a forbidden request, so list watches for its complaint.
func (l *listeners) list(ctx context.Context, pattern string) ([]jetstream.StreamInfo, error) {
	const name = "STREAM.LIST"
	request, _ := json.Marshal(map[string]string{"subject": pattern}) // a text
	for limit := repeatAfter; !l.forbidden; limit = time.Hour {
		limited, cancel := context.WithTimeout(ctx, limit)
		answer, err := call[struct{ Streams []jetstream.StreamInfo }](limited, l.stream, "list the streams that get republished messages", name, request)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return answer.Streams, err
		}
		denied := l.js.Conn().LastError()
		if l.forbidden = errors.Is(denied, nats.ErrPermissionViolation) && strings.Contains(denied.Error(), l.api(name)); l.forbidden {
			slog.WarnContext(ctx, "natsjs: the sink cannot check RePublish, so a stream on the republished subjects drops its messages unnoticed",
				"stream", l.name, "error", denied)
		}
	}
	return nil, nil
}

var wildcardReference = regexp.MustCompile(`^(?:\$(\d+)|\{\{\s*[wW]ildcard\s*\(\s*(\d+)\s*\)\s*\}\})$`) //nolint:gochecknoglobals // a constant

// destination returns a pattern for the subject under which a message is republished; for any message if the subject is empty.
func destination(r *jetstream.RePublish, subject string) string {
	stars, rest := []string(nil), ">"
	if subject != "" {
		tokens, source := strings.Split(subject, "."), strings.Split(cmp.Or(r.Source, ">"), ".")
		for i, token := range source[:min(len(source), len(tokens))] {
			switch token {
			case "*":
				stars = append(stars, tokens[i])
			case ">":
				rest = strings.Join(tokens[i:], ".")
			}
		}
	}
	tokens := strings.Split(cmp.Or(r.Destination, ">"), ".")
	for i, token := range tokens {
		switch reference := wildcardReference.FindStringSubmatch(token); {
		case reference != nil:
			tokens[i] = "*"
			if n, _ := strconv.Atoi(reference[1] + reference[2]); n >= 1 && n <= len(stars) {
				tokens[i] = stars[n-1]
			}
		case strings.HasPrefix(token, "{{"): // another function, which may give several tokens
			return strings.Join(append(tokens[:i], ">"), ".")
		case token == ">":
			tokens[i] = rest
		}
	}
	return strings.Join(tokens, ".")
}
