package natsjs

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const whiteSpace = " \t\r\n\f"

// defaultControlLine is the default of a server's max_control_line, in bytes. A server does not announce its value.
const defaultControlLine = 4096

var errMalformed = errors.New("a subject has no white space and no empty token")

func wellFormed(subject string) bool {
	return subject != "" && subject[0] != '.' && subject[len(subject)-1] != '.' && !strings.Contains(subject, "..") && !strings.ContainsAny(subject, whiteSpace)
}

// checkFilters refuses the subjects of a source if they cannot work. For a subject that no message can have, the server would silently deliver nothing.
func checkFilters(wanted []string, c *jetstream.StreamConfig, conn *nats.Conn) error {
	if hasOneFilter(conn) && (len(wanted) > 1 || len(wanted) == 1 && len(wanted[0]) > defaultControlLine/2) {
		return fmt.Errorf("%w: several subjects, or one of over %d bytes, need NATS 2.10: upgrade, or open a source for each subject", ErrConfig, defaultControlLine/2)
	}
	ownSubjects := c.Mirror == nil && len(c.Sources) == 0 && c.SubjectTransform == nil
	for _, subject := range wanted {
		if !wellFormed(subject) {
			return fmt.Errorf("%w: subject %.200q: %w", ErrConfig, subject, errMalformed)
		}
		if ownSubjects && !overlapsAny(c.Subjects, subject) {
			return fmt.Errorf("%w: it has the subjects %q, and none matches %.200q", ErrConfig, c.Subjects, subject)
		}
	}
	return nil
}

// hasOneFilter reports whether a server's consumers take only one subject.
func hasOneFilter(conn *nats.Conn) bool {
	return strings.HasPrefix(conn.ConnectedServerVersion(), "2.9.")
}

// subjectRules finds the subjects for which a server would close the connection. The client then never reconnects.
type subjectRules struct {
	longest  int  // bytes
	pedantic bool // the server refuses wildcards
}

func rulesFor(conn *nats.Conn, controlLine int) subjectRules {
	const sizes = len("  65535 67108864") // of the headers and of the whole message, which follow the subject and the reply subject
	return subjectRules{controlLine - len(conn.NewInbox()) - sizes, conn.Opts.Pedantic}
}

func (r subjectRules) check(subject string) error {
	switch {
	case len(subject) > r.longest:
		return fmt.Errorf("the subject has %d bytes, and at most %d fit: shorten it in the encoder, or raise max_control_line of the servers and Sink.MaxControlLine",
			len(subject), r.longest)
	case !wellFormed(subject):
		return fmt.Errorf("%w: %w", nats.ErrBadSubject, errMalformed)
	case r.pedantic && slices.ContainsFunc(strings.Split(subject, "."), func(token string) bool { return token == "*" || token == ">" }):
		return fmt.Errorf("%w: a pedantic connection cannot publish to a wildcard", nats.ErrBadSubject)
	}
	return nil
}

func overlapsAny(patterns []string, pattern string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return overlap(p, pattern) })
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
