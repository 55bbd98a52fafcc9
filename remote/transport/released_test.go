package transport_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/remote/transport"
)

// Members and clients of all releases dial this route, and proxies may name it.
func TestReleasedRouteStays(t *testing.T) {
	if want := "/sheaf.Transport/Link"; transport.Method != want {
		t.Errorf("got %s, want %s", transport.Method, want)
	}
}
