package backend_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
)

func TestStoreThatMustExistIsNotBegun(t *testing.T) {
	dir := t.TempDir()
	open := func(path string, must bool) error {
		c, err := backend.Parse(fmt.Appendf(nil, "[state]\nbackend = 'local'\npath = %q\nmust_exist = %t", path, must))
		if err != nil {
			t.Fatal(err)
		}
		s, err := c.Open(t.Context())
		if err != nil {
			return err
		}
		_, _, err = backend.OpenLedger(t.Context(), s.Objects(), backend.Identity{Capacity: 1})
		return errors.Join(err, s.Close())
	}
	for _, path := range []string{dir, filepath.Join(dir, "typo")} {
		if err := open(path, true); !errors.Is(err, backend.ErrEmpty) || !strings.Contains(err.Error(), "must_exist") {
			t.Errorf("%s: got %v, want ErrEmpty with the name of the key", path, err)
		}
	}
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		t.Errorf("the refusals left %v and %v", left, err)
	}
	if err := errors.Join(open(dir, false), open(dir, true)); err != nil {
		t.Errorf("after one start without the key: %v", err)
	}
}
