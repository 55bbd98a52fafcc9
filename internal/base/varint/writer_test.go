package varint_test

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

func TestWriterPutsLengthsBeforeTexts(t *testing.T) {
	w := varint.Writer{Buf: []byte{9}}
	w.Uint(300)
	w.Text([]byte("ab"))
	w.Str("c")
	w.Bytes([]byte("de"))
	if want := []byte{9, 0xac, 2, 2, 'a', 'b', 1, 'c', 'd', 'e'}; !bytes.Equal(w.Buf, want) {
		t.Errorf("got %x, want %x", w.Buf, want)
	}
}

func TestFillKeepsTheBytesAroundItAndAllocatesNothing(t *testing.T) {
	room := make([]byte, 0, 32)
	for _, x := range []uint64{0, 127, 128, 1 << 14, math.MaxUint64} {
		var got []byte
		allocations := testing.AllocsPerRun(1, func() {
			got = varint.Fill(append(room, "ab?cd"...), 2, x)
		})
		want := append(binary.AppendUvarint([]byte("ab"), x), "cd"...)
		if !bytes.Equal(got, want) || allocations > 0 {
			t.Errorf("%d: got %x with %v allocations, want %x with none", x, got, allocations, want)
		}
	}
}
