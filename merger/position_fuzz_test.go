package merger_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/merger"
)

func FuzzMessagePosition(f *testing.F) {
	for _, seed := range []string{"", "//", "00dc6b06-9a94-7004-9033-a8e52a184679/12/03", "00dc6b06-9a94-7004-9033-a8e52a184679/18446744073709551616/-1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := merger.ParseMessagePosition(text)
		if err != nil && p != (merger.MessagePosition{}) {
			t.Errorf("%q: got %v with an error", text, p)
		}
		if again, err := merger.ParseMessagePosition(p.String()); err != nil || again != p {
			t.Errorf("%q: %v came back as %v, %v", text, p, again, err)
		}
	})
}
