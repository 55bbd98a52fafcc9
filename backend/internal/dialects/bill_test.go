package dialects_test

import (
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
)

func TestEachOperationIsOneRequest(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, d dialect) {
		s, store := open(t, d)
		ctx, objects := t.Context(), store.Objects()
		one := func(op string, err, want error) {
			t.Helper()
			if got := s.asked(); !is(err, want) || !slices.Equal(got, []string{op}) {
				t.Errorf("got %v and the requests %v, want %v and one %s", err, got, want, op)
			}
			s.will()
		}
		get := func(part backend.Range) error {
			_, err := objects.Get(ctx, "k", part)
			return err
		}
		one("write", objects.Create(ctx, "k", make([]byte, 4<<20)), nil)
		one("write", objects.Create(ctx, "k", []byte("late")), backend.ErrExists)
		one("get", get(backend.Range{}), nil)
		one("write", objects.Put(ctx, "k", []byte("small")), nil)
		one("get", get(backend.Range{Offset: 1, Size: 1}), nil)
		one("delete", objects.Delete(ctx, "k"), nil)
		one("delete", objects.Delete(ctx, "k"), nil)
		one("get", get(backend.Range{Size: 1}), backend.ErrNotFound)
	})
}
