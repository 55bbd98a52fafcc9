package explain

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/vnode"
)

// KeyText returns a key as it is, or quoted if it has characters that cannot be seen.
func KeyText(key string) string { return display.Key(vnode.NewKeyOps[string]().ID(), []byte(key)) }

// ParseKey reads what [KeyText] returns.
func ParseKey(text string) (string, error) {
	key, err := display.ParseKey(vnode.NewKeyOps[string]().ID(), text)
	return string(key), err
}

// Visible returns a text as one line, with Go's escapes for the characters that cannot be seen. Those
// could steer a terminal, or reverse the text around them.
func Visible(text string) string {
	var shown strings.Builder
	for _, r := range display.Text(text) {
		if strconv.IsPrint(r) {
			shown.WriteRune(r)
		} else {
			shown.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return shown.String()
}

// Roughly returns a duration in one unit, such as "44 s".
func Roughly(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < 90*time.Second:
		return fmt.Sprintf("%.0f s", max(d, 0).Seconds())
	case d < 90*time.Minute:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 2*day:
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}

// sentence ends a text with one full stop.
func sentence(text string) string { return strings.TrimRight(text, ". ") + "." }

// timeOf converts milliseconds since 1970, of which 0 stands for no time.
func timeOf(milli int64) time.Time {
	if milli == 0 {
		return time.Time{}
	}
	const latest = 253402300799000 // JSON has no year after 9999
	return time.UnixMilli(min(max(milli, 0), latest)).UTC()
}
