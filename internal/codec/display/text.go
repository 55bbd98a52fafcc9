package display

import (
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Text returns text of a user as UTF-8, which is all that JSON can hold. A wrong byte becomes U+FFFD
// and two hex digits. A real
// U+FFFD before such digits counts as three wrong bytes, so different texts give different results.
func Text(s string) string {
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

// ParseText reads what [Text] returns.
func ParseText(s string) string {
	const mark = string(utf8.RuneError)
	parts := strings.Split(s, mark)
	for i := 1; i < len(parts); i++ {
		if beginsWithHighByte(parts[i]) {
			wrong, _ := hex.DecodeString(parts[i][:2])
			parts[i] = string(wrong) + parts[i][2:]
		} else {
			parts[i] = mark + parts[i]
		}
	}
	return strings.Join(parts, "")
}

func beginsWithHighByte(s string) bool {
	const digits = "0123456789abcdef"
	return len(s) >= 2 && strings.Contains(digits[8:], s[:1]) && strings.Contains(digits, s[1:2])
}
