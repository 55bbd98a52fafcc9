package protovalue

import (
	"sync"
	"sync/atomic"
)

// Up to release v0.4.0, a message inside another value was written like any Go struct, in JSON and
// in CBOR. This file says when that legacy form is wanted.
//
// The answer is one for the whole process. A program makes its codecs and the encoders of its sinks
// without an instance, and may hide them in functions of its own, where no configuration reaches.

//nolint:gochecknoglobals // see above
var (
	legacy     atomic.Bool  // see SetLegacy
	oldReaders atomic.Int64 // number of the [OldReaders] that are expected
)

// SetLegacy turns the program's wish for the legacy form on or off.
func SetLegacy(on bool) { legacy.Store(on) }

// Legacy reports whether the program has asked for the legacy form.
func Legacy() bool { return legacy.Load() }

// LegacyCBOR reports whether the codecs that programs get are to write the legacy form. Every
// release reads that, so it does no harm to an instance that does not need it.
func LegacyCBOR() bool { return legacy.Load() || oldReaders.Load() > 0 }

// OldReaders stands for the programs of release v0.4.0 that may read what one instance encodes. The
// zero value is ready, and safe for concurrent use.
type OldReaders struct {
	mu      sync.Mutex // guards the rest
	counted bool
	gone    bool
}

// Expect makes [LegacyCBOR] true until Gone is called. After that call it does nothing.
func (r *OldReaders) Expect() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.counted && !r.gone {
		r.counted = true
		oldReaders.Add(1)
	}
}

// Gone says that no such program will read the instance's bytes any more. It may be called twice.
func (r *OldReaders) Gone() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counted && !r.gone {
		oldReaders.Add(-1)
	}
	r.gone = true
}
