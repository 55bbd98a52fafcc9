package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// JSON returns an encoder that escapes every character that cannot be seen. Package json lets some pass that a terminal obeys.
func JSON(w io.Writer) *json.Encoder { return json.NewEncoder(visibleJSON{w}) }

// VisibleJSON is [JSON] for a caller that writes whole values itself.
func VisibleJSON(w io.Writer) io.Writer { return visibleJSON{w} }

// visibleJSON takes whole values of JSON.
type visibleJSON struct{ to io.Writer }

func (v visibleJSON) Write(value []byte) (int, error) {
	if !slices.ContainsFunc(value, func(b byte) bool { return b > '~' }) { // most lines need no copy
		return v.to.Write(value)
	}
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
