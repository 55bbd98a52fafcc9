package protocol

import (
	"math"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// sourceNews is what the coordinator knows of the sources beyond their sealed cuts.
type sourceNews struct {
	idleAfter time.Duration // a source that is silent, or has no reader, for so long is idle; 0: none ever is
	reports   *reports
	unread    *unreadSources
	looked    time.Duration // newest look for idle sources
}

// reportOf returns that of the member which reads a source.
func (s *sourceNews) reportOf(a vnode.Assignment, source string) (_ MemberReport, heard bool) {
	reader, isRead := readerOf(a, source)
	if !isRead {
		return MemberReport{}, false
	}
	return s.reports.of(reader)
}

// isIdle reports whether a source does not hold back the time. Only its reader knows that it neither fails,
// nor starts, nor lags.
func (s *sourceNews) isIdle(a vnode.Assignment, cut backend.Cut) bool {
	if s.idleAfter == 0 {
		return false
	}
	if _, isRead := readerOf(a, cut.Source); !isRead {
		since, known := s.unread.since[cut.Source]
		return known && s.looked >= s.unreadIdleAt(since)
	}
	report, heard := s.reportOf(a, cut.Source)
	at, quiet := report.Quiet[cut.Source]
	return heard && quiet && (at == cut.At || at < cut.At && slices.Contains(report.Passing, cut.Source))
}

// unreadIdleAt returns when a source without a reader is idle: not before a program that starts had time to attach it.
func (s *sourceNews) unreadIdleAt(since time.Duration) time.Duration {
	return since + min(max(s.idleAfter, s.unread.wait), math.MaxInt64-since)
}

// holdsBefore reports whether a source with some sealed time would keep the next epoch from reaching another.
func (s *sourceNews) holdsBefore(a vnode.Assignment, cut backend.Cut, sealed, wanted vnode.Millis) bool {
	report, _ := s.reportOf(a, cut.Source)
	return sealed.Later(report.Reached) < wanted && !s.isIdle(a, cut)
}
