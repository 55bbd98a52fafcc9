package proctest_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// Without claims, some of so many random rows would overlap.
func TestNoPortIsGivenTwice(t *testing.T) {
	const rows, length = 100, 3
	given := map[int]bool{}
	for range rows {
		first := proctest.FreePorts(t, length)
		for port := first; port < first+length; port++ {
			given[port] = true
		}
	}
	if len(given) != rows*length {
		t.Errorf("got %d different ports, want %d", len(given), rows*length)
	}
}
