//go:build slow

package main_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// lan is a private network of a test: one network namespace for each place, and a virtual cable between any two places. Each
// direction of a cable can be cut. The kernel removes the network once the test and its processes have ended, even after a
// crash.
type lan struct {
	t    *testing.T
	home *os.File
	at   []*os.File // namespaces by place
}

// newLan returns a network in which all places reach each other. The error says why this system cannot create it: that takes
// the program ip, and root or unshare -r.
func newLan(t *testing.T, places int) (*lan, error) {
	t.Helper()
	l := &lan{t: t}
	t.Cleanup(l.close)
	var err error
	if l.home, err = os.Open("/proc/thread-self/ns/net"); err != nil { // another test may have moved the process's first thread
		return nil, err
	}
	if _, err := exec.LookPath("ip"); err != nil {
		return nil, fmt.Errorf("iproute2 is not installed: %w", err)
	}
	for range places {
		if err := l.add(); err != nil {
			return nil, err
		}
	}
	for a := range places {
		for b := range a {
			if err := l.wire(a, b); err != nil {
				return nil, err
			}
		}
	}
	return l, nil
}

func (l *lan) close() {
	for _, f := range append(l.at, l.home) {
		_ = f.Close() // closing nil is harmless
	}
}

// add creates the namespace of another place.
func (l *lan) add() error {
	return l.away(func() error { return unix.Unshare(unix.CLONE_NEWNET) }, func() error {
		ns, err := os.Open("/proc/thread-self/ns/net")
		if err != nil {
			return err
		}
		l.at = append(l.at, ns)
		return run("link set lo up")
	})
}

// within calls a function in the namespace of a place. Processes that the function starts stay there.
func (l *lan) within(place int, do func() error) error {
	return l.away(func() error { return unix.Setns(int(l.at[place].Fd()), unix.CLONE_NEWNET) }, do)
}

// away moves a thread to another namespace, calls do there, and moves the thread back. A thread that cannot return stays locked,
// and ends with its goroutine.
func (l *lan) away(leave, do func() error) (err error) {
	runtime.LockOSThread()
	if err := leave(); err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("enter a network namespace: %w", err)
	}
	defer func() {
		back := unix.Setns(int(l.home.Fd()), unix.CLONE_NEWNET)
		if back == nil {
			runtime.UnlockOSThread()
		}
		err = errors.Join(err, back)
	}()
	return do()
}

func (l *lan) address(place int) string { return fmt.Sprintf("10.77.0.%d", place+1) }

// hardware returns the hardware address of a cable's end at one place, towards another.
func hardware(of, to int) string { return fmt.Sprintf("02:77:00:00:%02x:%02x", of, to) }

// wire connects two places with a cable.
func (l *lan) wire(a, b int) error {
	err := l.within(a, func() error {
		return run(fmt.Sprintf("link add to%d address %s type veth peer name to%d address %s netns /proc/self/fd/3",
			b, hardware(a, b), a, hardware(b, a)), l.at[b])
	})
	return errors.Join(err, l.face(a, b), l.face(b, a))
}

// face sets up one end of a cable.
func (l *lan) face(of, to int) error {
	return l.within(of, func() error {
		return errors.Join(
			run(fmt.Sprintf("address add %s peer %s dev to%d", l.address(of), l.address(to), to)),
			run(fmt.Sprintf("link set to%d up", to)),
			run(fmt.Sprintf("neigh replace %s lladdr %s nud permanent dev to%d", l.address(to), hardware(to, of), to)),
		)
	})
}

// cut drops all packets from one place to another. The sender does not notice, and the other direction still works.
func (l *lan) cut(from, to int) { l.send(from, to, "02:77:ff:ff:ff:ff") }

// heal undoes cut.
func (l *lan) heal(from, to int) { l.send(from, to, hardware(to, from)) }

// send directs the packets from one place to another to a hardware address.
func (l *lan) send(from, to int, hardware string) {
	l.t.Helper()
	err := l.within(from, func() error {
		return run(fmt.Sprintf("neigh replace %s lladdr %s nud permanent dev to%d", l.address(to), hardware, to))
	})
	if err != nil {
		l.t.Fatal(err)
	}
}

// lose drops a share of the packets that arrive at one place from another, at random. The function
// returns how many it has dropped so far.
func (l *lan) lose(from, to int, share float64) (dropped func() int) {
	l.t.Helper()
	tc := func(args ...string) (out []byte) {
		err := l.within(to, func() (err error) {
			out, err = exec.Command("tc", args...).CombinedOutput()
			return err
		})
		if err != nil {
			l.t.Fatalf("tc %q: %v: %s", args, err, out)
		}
		return out
	}

	// Not every kernel has netem. So this is a program of classic BPF: load a random number, and pass the
	// packet if that is at least a bound.
	program := fmt.Sprintf("4,32 0 0 4294963256,53 0 1 %d,6 0 0 0,6 0 0 2", uint32(share*math.MaxUint32))
	cable := fmt.Sprint("to", from)
	tc("qdisc", "add", "dev", cable, "clsact")
	tc("filter", "add", "dev", cable, "ingress", "bpf", "da", "bytecode", program)
	return func() (n int) {
		_, counts, _ := strings.Cut(string(tc("-s", "qdisc", "show", "dev", cable, "ingress")), "dropped ")
		if _, err := fmt.Sscanf(counts, "%d", &n); err != nil {
			l.t.Fatalf("read the dropped packets in %q: %v", counts, err)
		}
		return n
	}
}

// run runs the program ip in the namespace of this thread.
func run(args string, files ...*os.File) error {
	cmd := exec.Command("ip", strings.Fields(args)...)
	cmd.ExtraFiles = files
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", args, err, out)
	}
	return nil
}
