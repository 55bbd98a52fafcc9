package pending_test

import (
	"reflect"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestCourseKeepsItsBytes(t *testing.T) {
	const stored = "\x00\x00\x84\x80\x80\x40\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00" + // as in any Wait
		"\x22\x01\x02\x03\x04\x05" + "\x06a.go:7\x01f\x01q\x06" + "\x00" + "\x01\x01\x09\x01m" + // the course
		"\x01\x08\x01i" // the interruption
	w := pending.Wait{Flags: pending.Owed, Interruption: &errkind.Error{Text: "i", Kinds: []uint64{8}}}
	w.Course = pending.Course{
		Marks: pending.Decided | pending.MissedAbort, Parts: 1, Streak: 2, Ticket: 3, Since: 4, Deadline: 5,
		Line: "a.go:7", First: "f", Missed: &errkind.Error{Text: "m", Kinds: []uint64{9}},
		Question: pending.Question{Name: "q", Version: 6},
	}
	if got := w.Encode(); got != stored {
		t.Errorf("got the bytes %q, want %q", got, stored)
	}
	if got := pending.ParseWait(stored); !reflect.DeepEqual(got, w) || pending.FlagsOf(stored) != w.Flags {
		t.Errorf("got %+v with the flags %b, want %+v", got, pending.FlagsOf(stored), w)
	}
}

func TestNamedCallsAreStillRead(t *testing.T) {
	const stored = "\x00\x00\x84\x80\x80\x80\x01\x00\x00\x00\x00" + "\x00\x00\x00\x00\x00\x00" + // as in any Wait
		"\x03+a\n" + // the calls
		"\x01\x08\x01i" // the interruption
	w := pending.Wait{Flags: pending.Owed | pending.UnknownVoids}
	w.Interruption = &errkind.Error{Text: "i", Kinds: []uint64{8}}
	if got := pending.ParseWait(stored); !reflect.DeepEqual(got, w) || pending.FlagsOf(stored) != pending.Owed {
		t.Errorf("got %+v with the flags %b, want %+v", got, pending.FlagsOf(stored), w)
	}
}
