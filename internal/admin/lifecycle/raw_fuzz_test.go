package lifecycle_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/vnode"
)

const smallExport = `{"sheaf_export":1,"app":"shop","key_codec":"k","state_codec":"s","cluster":"c","cuts":[{"source":"sales","at":7}]}
{"key":"YQ==","state":"AQ=="}
{"entries":1}
`

func readWhole(text string) error {
	_, state, err := lifecycle.ReadRaw(strings.NewReader(text))
	if err != nil {
		return err
	}
	return state.Entries(func(vnode.Entry) error { return nil })
}

func TestExportWithDamagedTextIsRefused(t *testing.T) {
	if err := readWhole(smallExport); err != nil {
		t.Fatal(err)
	}
	for _, change := range [][2]string{{"sales", "s\xe4les"}, {"sales", `\ud83d`}, {`AQ=="}`, `AQ=="}}{"key":"Yg=="}`}} {
		if err := readWhole(strings.Replace(smallExport, change[0], change[1], 1)); !errors.Is(err, lifecycle.ErrRaw) {
			t.Errorf("%q: got %v, want ErrRaw", change[1], err)
		}
	}
}

func FuzzRawExport(f *testing.F) {
	f.Add(smallExport)
	f.Fuzz(func(t *testing.T, text string) {
		if err := readWhole(text); err != nil && !errors.Is(err, lifecycle.ErrRaw) && !errors.As(err, new(*backend.FormatError)) {
			t.Errorf("got %v, want a typed error", err)
		}
	})
}
