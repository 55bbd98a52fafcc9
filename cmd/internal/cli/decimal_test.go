package cli_test

import (
	"flag"
	"io"
	"testing"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

func TestLeadingZerosMakeNoOctalNumber(t *testing.T) {
	for text, want := range map[string]uint64{"00000000000000000010": 10, "09": 9, "00": 0, "0x10": 16} {
		f := flag.NewFlagSet("test", flag.ContinueOnError)
		epoch, keep := f.Uint64("epoch", 1, ""), f.Int("keep", 1, "")
		if err := cli.Parse(f, []string{"--epoch", text, "operand", "--keep", text}, io.Discard, new(string)); err != nil || *epoch != want || *keep != int(want) {
			t.Errorf("%s: got %d and %d, %v, want %d", text, *epoch, *keep, err, want)
		}
	}
}
