package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// JSONText returns text of a user as UTF-8, which is all that JSON can hold. A wrong byte becomes U+FFFD and two hex digits. A real
// U+FFFD before such digits counts as three wrong bytes, so different texts give different results.
func JSONText(s string) string {
	if !strings.ContainsRune(s, utf8.RuneError) {
		return s
	}
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r == utf8.RuneError && (size == 1 || beginsWithHighByte(s[size:])) {
			size = 1
			fmt.Fprintf(&b, "%c%02x", r, s[0])
		} else {
			b.WriteRune(r)
		}
		s = s[size:]
	}
	return b.String()
}

func beginsWithHighByte(s string) bool {
	const digits = "0123456789abcdef"
	return len(s) >= 2 && strings.Contains(digits[8:], s[:1]) && strings.Contains(digits, s[1:2])
}

// JSON returns an encoder that escapes every character that cannot be seen. Package json lets some pass that a terminal obeys.
func JSON(w io.Writer) *json.Encoder { return json.NewEncoder(visibleJSON{w}) }

// visibleJSON takes whole values of JSON.
type visibleJSON struct{ to io.Writer }

func (v visibleJSON) Write(value []byte) (int, error) {
	out := make([]byte, 0, len(value))
	for _, r := range string(value) {
		if r <= '~' || strconv.IsPrint(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	if _, err := v.to.Write(out); err != nil {
		return 0, err
	}
	return len(value), nil
}
