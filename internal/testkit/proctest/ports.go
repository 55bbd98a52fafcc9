package proctest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"testing"
)

// The ports of tests lie below those of the demo, and below those that the system gives to outgoing
// connections and to listeners on port 0.
const (
	firstPort = 12_000
	portCount = 4000
	portTries = 1000
)

// Address returns that of a port on the loopback interface.
func Address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// FreeAddress returns the address of one of the [FreePorts].
func FreeAddress(tb testing.TB) string {
	tb.Helper()
	return Address(FreePorts(tb, 1))
}

// FreePorts returns the first of n free ports in a row. Until the test ends, no other test in any
// process gets them, so they are still free when a server starts again.
func FreePorts(tb testing.TB, n int) int {
	tb.Helper()
	for range portTries {
		first := firstPort + rand.IntN(portCount-n+1)
		claims := claimPorts(tb, first, n)
		if len(claims) == n {
			tb.Cleanup(func() { release(claims) })
			return first
		}
		release(claims)
	}
	tb.Fatalf("no %d ports in a row are free between %d and %d", n, firstPort, firstPort+portCount)
	return 0
}

// claimPorts claims ports up to the first that is not free. A claim is a UDP socket on the port that
// lies portCount higher, which the system also releases if the process dies.
func claimPorts(tb testing.TB, first, n int) (claims []io.Closer) {
	var lc net.ListenConfig
	for port := first; port < first+n; port++ {
		claim, err := lc.ListenPacket(tb.Context(), "udp", Address(port+portCount))
		if err != nil {
			return claims
		}
		probe, err := lc.Listen(tb.Context(), "tcp", Address(port))
		if err != nil { // another program has it
			_ = claim.Close()
			return claims
		}
		_ = probe.Close()
		claims = append(claims, claim)
	}
	return claims
}

func release(claims []io.Closer) {
	for _, claim := range claims {
		_ = claim.Close()
	}
}
