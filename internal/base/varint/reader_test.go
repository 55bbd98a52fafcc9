package varint_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

func TestEveryTruncationFails(t *testing.T) {
	long := bytes.Repeat([]byte("x"), 200)
	whole := append(binary.AppendUvarint(nil, 1<<40), 2, 'a', 'b')
	whole = append(binary.AppendUvarint(whole, 200), long...)
	for n := range len(whole) + 1 {
		r := varint.NewReader(whole[:n])
		number, short, text := r.Uint(), r.Text(), r.Text()
		if right := number == 1<<40 && string(short) == "ab" && bytes.Equal(text, long); r.Done() != (n == len(whole)) || r.Done() != right {
			t.Errorf("%d of %d bytes: got %d, %q, %q, done %t", n, len(whole), number, short, text, r.Done())
		}
	}
}

func TestNumberOutOfBoundsEndsTheReading(t *testing.T) {
	for name, read := range map[string]func(*varint.Reader) int{
		"UpTo":  func(r *varint.Reader) int { return int(r.UpTo(2)) },
		"Count": func(r *varint.Reader) int { return r.Count(2) },
		"Bytes": func(r *varint.Reader) int { return len(r.Bytes(-1)) },
	} {
		r := varint.NewReader([]byte{3, 1, 1, 1, 1, 1})
		if got := read(&r); got != 0 || !r.Failed() || r.Uint() != 0 || r.Done() {
			t.Errorf("%s: got %d, failed %t, with %d bytes left", name, got, r.Failed(), r.Len())
		}
	}
}
