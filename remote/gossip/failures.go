package gossip

import (
	"errors"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	strangerFor  = time.Minute // time that a stranger is reported after it last did something strange
	maxStrangers = 64          // strangers remembered at one time
)

var (
	// errKey is reported for a host that sends gossip that no key here decrypts.
	errKey = errors.New("none of the gossip keys here decrypts what comes from there: the key files differ")
	// errCrowded is reported for a host whose connections are closed because there are too many.
	errCrowded = errors.New("it opens more connections, or sends more, than an instance does: the oldest ones are closed")
)

// stranger is a host that does what no instance does.
type stranger struct {
	err error
	at  time.Time // time when it last did so
}

// failures holds the current failures of gossip.
type failures struct {
	met atomic.Bool // another member was known: the seeds have done their job, and may depart

	mu        sync.Mutex          // guards the fields below
	seeds     map[string]error    // unreachable seeds, by address
	strangers map[string]stranger // by the action that fails, which names the host
}

// called records whether a seed was reached.
func (f *failures) called(seed string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.seeds == nil {
		f.seeds = map[string]error{}
	}
	if f.seeds[seed] = err; err == nil {
		delete(f.seeds, seed)
	}
}

// undecrypted records a host that sent a message that no key decrypts.
func (f *failures) undecrypted(from string) { f.strange("understand the gossip of ", from, errKey) }

// crowded records a host whose connection was closed because there were too many. It reports whether that is new.
func (f *failures) crowded(from string) bool {
	return f.strange("keep the gossip connections of ", from, errCrowded)
}

// strange records that a host does what no instance does, and reports whether that is new. It remembers at most
// maxStrangers (I8).
func (f *failures) strange(doing, from string, why error) bool {
	host, _, err := net.SplitHostPort(from)
	if err != nil {
		host = from
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.strangers == nil {
		f.strangers = map[string]stranger{}
	}
	_, known := f.strangers[doing+host]
	fits := known || len(f.strangers) < maxStrangers
	if fits {
		f.strangers[doing+host] = stranger{why, time.Now()}
	}
	return fits && !known
}

// Failing implements [remote.Reporter].
func (f *failures) Failing() map[string]error {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := map[string]error{}
	for seed, err := range f.seeds {
		if !f.met.Load() || !errors.Is(err, errAbsent) {
			out["call the gossip seed "+seed] = err
		}
	}
	maps.DeleteFunc(f.strangers, func(_ string, s stranger) bool { return time.Since(s.at) > strangerFor })
	for doing, s := range f.strangers {
		out[doing] = s.err
	}
	return out
}
