package varint

import (
	"strings"
	"testing"
)

func TestStringReaderReturnsPartsUntilItFails(t *testing.T) {
	texts := []string{"ann", "", strings.Repeat("x", 300)}
	var w Writer
	for _, text := range texts {
		w.Str(text)
	}
	w.Uint(5) // a length without its text

	r := NewStringReader(string(w.Buf))
	for _, want := range texts {
		if got := r.Part(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := r.Part(); got != "" || !r.Failed() {
		t.Errorf("got %q after the end, and Failed is %v", got, r.Failed())
	}
}
