package transport_test

import (
	"errors"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/refusalkind"
	"github.com/sheaf-go/sheaf/remote"
)

// A member without TLS must be able to tell members that demand it from dead ones.
func TestPlainDialerLearnsThatTLSIsDemanded(t *testing.T) {
	a, b := open(t, "", "a"), open(t, authority(t, "b"), "b")
	eventually(t, "a refusal that names TLS", func() bool {
		_, err := a.Probe(t.Context(), b.Address())
		refused, is := errors.AsType[*remote.RefusedError](err)
		return is && refused.Kind == refusalkind.TLS
	})
}
