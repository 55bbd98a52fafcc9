package plaintext_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/transform"

	"github.com/sheaf-go/sheaf/internal/base/plaintext"
)

func TestBytesBecomeTextOrACause(t *testing.T) {
	for _, c := range []struct {
		data, text        string
		err               error
		marked, converted bool
	}{
		{},
		{data: "1", text: "1"},
		{data: "é\x00\ufffd", text: "é\x00\ufffd"},
		{data: "\ufeffé\ufffd", text: "é\ufffd", marked: true},
		{data: "\xff\xfe\xe9\x00", text: "é", marked: true, converted: true},
		{data: "\xfe\xff\x00a", text: "a", marked: true, converted: true},
		{data: "Jos\xe9", text: "Jos\xe9", err: plaintext.ErrNotUTF8},
		{data: "\ufeff\xe9", text: "\xe9", err: plaintext.ErrNotUTF8, marked: true},
		{data: "a\x00", text: "a\x00", err: plaintext.ErrZeroBytes},
		{data: "\xff\xfe\x3d\xd8a\x00", text: "\ufffda", err: plaintext.ErrSurrogate, marked: true, converted: true},
		{data: "\xff\xfea\x00b", text: "a\ufffd", err: plaintext.ErrSurrogate, marked: true, converted: true},
	} {
		if got, err := plaintext.Decode([]byte(c.data)); string(got) != c.text || !errors.Is(err, c.err) {
			t.Errorf("%q: got %q and %v, want %q and %v", c.data, got, err, c.text, c.err)
		}
		d := plaintext.NewDecoder()
		got, err := io.ReadAll(transform.NewReader(iotest.OneByteReader(strings.NewReader(c.data)), d))
		if err != nil || string(got) != c.text || !errors.Is(d.Check(got), c.err) {
			t.Errorf("%q by bytes: got %q, %v and %v, want %q and %v", c.data, got, err, d.Check(got), c.text, c.err)
		}
		if d.Marked() != c.marked || d.Converted() != c.converted {
			t.Errorf("%q: marked is %v and converted %v, want %+v", c.data, d.Marked(), d.Converted(), c)
		}
	}
}
