package transport

import (
	"crypto/x509"
	"errors"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestOnlyTheFullNameStandsForAnInstance proves I12 for an authority that also serves other apps.
func TestOnlyTheFullNameStandsForAnInstance(t *testing.T) {
	k := &keys{form: "{id}.app.svc"}
	for name, want := range map[string]bool{
		"a.app.svc": true, "a": false, "b.app.svc": false, "a.other.svc": false, "*.app.svc": false, "client.app.svc": false,
	} {
		if got := k.identity(&x509.Certificate{DNSNames: []string{name}}).allows(remote.Hello{Member: vnode.Member{Instance: "a"}}); got != want {
			t.Errorf("a certificate of %s for member a: got %t, want %t", name, got, want)
		}
	}
}

func TestRefusedConnectionOfWindowsIsKnown(t *testing.T) {
	for number, want := range map[syscall.Errno]bool{10061: true, 10060: false} {
		if err := portable(&net.OpError{Op: "dial", Err: os.NewSyscallError("connectex", number)}); errors.Is(err, syscall.ECONNREFUSED) != want {
			t.Errorf("error %d: got %v, want refused %t", number, err, want)
		}
	}
}
