package local

import (
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/vnode"
)

// Config describes one process of an instance.
type Config struct {
	Self     vnode.Member
	Capacity int           // number of vnodes of the store
	Client   bool          // this instance owns no vnode and has no store
	Epoch    time.Duration // time between the openings of two epochs
	Log      *zap.Logger
	Timeline *Timeline
	Abort    func(why error) // ends the whole instance, and waits for its goroutines
}

// Parts are the parts of this package, for the constructors of later ones.
type Parts struct {
	Process *Process
	Newest  *Newest
	System  *System
	Meters  *Meters
	Watch   *Stopwatch
}

// New makes the parts. Nothing runs yet.
func New(cfg Config) Parts {
	p := newProcess(cfg)
	return Parts{Process: p, Newest: newNewest(p), System: newSystem(p), Meters: newMeters(cfg.Capacity), Watch: newStopwatch(cfg.Epoch)}
}

// Times that several parts share.
const (
	RepeatAfter = 250 * time.Millisecond // time until a message without an answer is repeated
	ReplyTime   = time.Second            // longest wait for a reply that a call can do without
	LetGoTime   = 5 * time.Second        // how long a function of the program may take to return after its context has ended
)
