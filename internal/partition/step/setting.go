package step

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
)

// A key that has closed its last window is deleted, so only the store can tell a later program what an earlier one has closed. Its record keeps
// that in marks: times by name, which only rise. They travel with the times of sources, and differ from these by their prefix.

// MarkPrefix begins the name of every mark.
const MarkPrefix = "sheaf:mark:"

// MaxMarks is the most marks of a store. Further settings have none, and so no protection against a change.
const MaxMarks = 128

const closedWindows = MarkPrefix + "closed windows "

// Setting says which windows or which join a mark is for. Times are milliseconds.
type Setting struct {
	Kind               string // Windows, Sessions or Join
	Size, Step, Offset int64
	Zone               string
}

// The kinds of settings.
const (
	Windows  = "windows"
	Sessions = "sessions"
	Join     = "join"
)

// ClosedMark names the time up to which the setting has closed windows.
func (s Setting) ClosedMark() string {
	return fmt.Sprintf("%sclosed %s %d/%d %+d%s", MarkPrefix, s.Kind, s.Size, s.Step, s.Offset, s.Zone)
}

// BeganMark names the time at which windows of this size took over from others.
func (s Setting) BeganMark() string { return fmt.Sprintf("%sbegan %d/%d", MarkPrefix, s.Size, s.Step) }

// ClosesWindows reports whether a name is the ClosedMark of any setting of the kind Windows.
func ClosesWindows(name string) bool { return strings.HasPrefix(name, closedWindows) }

// IsAggregateWake reports whether a function is known to be the method Wake of a window.Aggregate. An app with that Wake has only one size of windows.
func IsAggregateWake[F any](wake F) bool {
	return nameOf(wake) == inWindow+"Aggregate[...].Wake-fm"
}

// IsOfWindow reports whether a function is known to be a method of package window, such as the Update of an
// Aggregate. Those check first, or take their inner turns back.
func IsOfWindow[F any](method F) bool {
	name := nameOf(method)
	return strings.HasPrefix(name, inWindow) && strings.HasSuffix(name, "-fm")
}

const inWindow = "github.com/sheaf-go/sheaf/window."

func nameOf(function any) string {
	return runtime.FuncForPC(reflect.ValueOf(function).Pointer()).Name()
}
