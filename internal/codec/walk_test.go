package codec_test

import (
	"bytes"
	"testing"

	"github.com/sheaf-go/sheaf/internal/codec"
)

func TestFieldAtFindsOnlyWhatIsThere(t *testing.T) {
	type tree struct {
		Numbered int `cbor:"1,keyasint"`
		List     []string
		Inner    *tree
		Weight   int
	}
	encoded, err := codec.New[tree]().Append(nil, &tree{List: []string{"Inner"}, Inner: &tree{Weight: 7}})
	if err != nil {
		t.Fatal(err)
	}
	if got := codec.FieldAt(encoded, "Inner", "Weight"); !bytes.Equal(got, []byte{7}) {
		t.Errorf("got %x, want 07", got)
	}
	for _, path := range [][]string{{"Other"}, {"Inner", "Inner"}, {"List", "Inner"}, {"Weight", "Weight"}, {""}} {
		if got := codec.FieldAt(encoded, path...); got != nil {
			t.Errorf("%q: got %x, want nothing", path, got)
		}
	}
	for end := range encoded { // that field is the last
		if got := codec.FieldAt(encoded[:end], "Weight"); got != nil {
			t.Errorf("the first %d bytes: got %x, want nothing", end, got)
		}
	}
}
