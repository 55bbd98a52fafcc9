package journal

import (
	"bytes"
	"math/rand/v2"
	"os"
	"testing"
)

// Frames end within pages and at their ends, are too large for a direct write, and grow the file.
func TestAReaderSeesEveryFrameOfARealFile(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	d := directory(t.TempDir())
	check(os.WriteFile(d.path("0"), make([]byte, 100*page), 0o600))
	f, err := d.Open("0", true)
	check(err)
	defer func() { check(f.Close()) }()
	random := rand.NewChaCha8([32]byte{})
	for turn := range 3 {
		want := bytes.Repeat([]byte{0}, page)
		for _, size := range []int{50, 70, page - 120, page, 1, 3 * page, 9, 70 * page, 60, 40 * page, 80} {
			frame := make([]byte, size)
			_, _ = random.Read(frame)
			check(writeLast(f, frame, int64(len(want))))
			want = append(want, frame...)
			got, err := os.ReadFile(d.path("0"))
			check(err)
			if !bytes.HasPrefix(got, want) {
				t.Fatalf("turn %d: the file differs after a frame of %d bytes", turn, size)
			}
		}
		if turn == 1 {
			check(f.Truncate(2*page + 7))
		}
	}
}
