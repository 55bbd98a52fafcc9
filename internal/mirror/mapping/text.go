package mapping

import (
	"strings"
	"time"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/codec/display"
)

const (
	mark       = string(utf8.RuneError)
	escapedNUL = mark + "00"
	// escapedMark is how [display.Text] writes a real U+FFFD that could be taken for an escape.
	escapedMark = mark + "ef" + mark + "bf" + mark + "bd"
)

// EscapeText returns text that every database takes. NUL and each byte that is not UTF-8 become U+FFFD
// and two hex digits. Different texts stay different.
func EscapeText(s string) string {
	if isPlain(s) || utf8.ValidString(s) && strings.IndexByte(s, 0) < 0 && !strings.Contains(s, mark) {
		return s
	}
	s = strings.ReplaceAll(display.Text(s), escapedNUL, escapedMark+"00")
	return strings.ReplaceAll(s, "\x00", escapedNUL)
}

// isPlain reports whether a text needs no escape, not even in JSON. Most do not, and this tells it quickly.
func isPlain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// UnescapeText undoes [EscapeText].
func UnescapeText(s string) string {
	if !strings.Contains(s, mark) {
		return s
	}
	return display.ParseText(strings.ReplaceAll(s, escapedNUL, "\x00"))
}

// TimeForm is that of a time in SQLite, in UTC. It is the form of SQLite's own functions.
const TimeForm = "2006-01-02 15:04:05.999999999"

// ParseTime reads a date or a time as SQLite, PostgreSQL, RFC 3339 or a form of HTML write it, and
// returns it in UTC. A text without a zone is in UTC.
func ParseTime(text string) (time.Time, bool) {
	const separatorAt = len(time.DateOnly)
	if len(text) < separatorAt || text[len("2006")] != '-' { // spares most other texts the parser
		return time.Time{}, false
	}
	if len(text) > separatorAt && text[separatorAt] == 'T' {
		text = text[:separatorAt] + " " + text[separatorAt+1:]
	}
	const minutes = "2006-01-02 15:04"
	forms := [...]string{TimeForm, TimeForm + "Z07:00", time.DateOnly, minutes, minutes + "Z07:00", TimeForm + "Z07"}
	for _, form := range forms {
		if at, err := time.Parse(form, text); err == nil {
			return at.UTC(), true
		}
	}
	return time.Time{}, false
}

// KeyText returns the stored key of a stream app as the text of its _id, before any escapes. An array of
// 16 bytes is written as a UUID, so that it joins with one, and another array as hex digits.
func KeyText(keyCodec string, stored []byte) string {
	if keyCodec == "string" {
		return string(stored)
	}
	if text, isUUID := display.Value("UUID", stored); isUUID {
		return text
	}
	return display.Key(keyCodec, stored)
}
