package journal

import (
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

// Holds implements protocol.Noted.
func (s *Writer) Holds(rec *backend.Record, source string) bool {
	cut, _ := rec.CutOf(source)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claims.Hold(source, cut.At, rec.Assignment.Version)
}

// Claim returns the highest position of a source that notes hold; 0 if they hold no unsealed event of it. The scribe may be nil.
func (s *Writer) Claim(source string) uint64 {
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claims.Of(source)
}

// FallsShort says whether the reader of a source has given up on events that vnodes have, and with which error, if any. If notes hold some that are not
// sealed, it returns why epochs wait.
func (s *Writer) FallsShort(source, log string, short bool, cause error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.short, source); !short || !s.claimed(source) {
		return nil
	}
	s.short[source] = &UnreadError{Source: source, Log: log, Attached: true, Err: cause}
	return s.short[source]
}

func (s *Writer) claimed(source string) bool {
	cut, _ := s.rec.CutOf(source)
	return s.claims.Of(source) > cut.At
}

// Stalled returns a [*UnreadError] if epochs wait for a source, and a call that needs one has waited for [Patience] since it began.
// The scribe may be nil.
func (s *Writer) Stalled(began time.Time) error {
	if s == nil || time.Since(began) < Patience {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if unread := Unattached(s.rec, &s.claims); unread != nil {
		return unread
	}
	for source, unread := range s.short {
		if s.claimed(source) {
			return unread
		}
	}
	return nil
}

// Waits is Stalled without patience.
func (s *Writer) Waits() error { return s.Stalled(time.Time{}) }
