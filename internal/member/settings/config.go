// Package settings checks the configuration of a member, sets its defaults, and derives what follows from it.
package settings

import (
	"cmp"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/logs"
	"github.com/sheaf-go/sheaf/remote"
)

// Config has the fields of sheaf.Config, which describes them, so that one converts to the other.
type Config struct {
	State            backend.Config
	Epoch            time.Duration
	RecordsPerSecond float64
	SealTimeout      time.Duration
	Retain           int
	History          time.Duration
	PinEvery         time.Duration
	PinsKept         int
	Names            int
	Backlog          int
	BacklogBytes     int64
	FeedHistory      int64
	SendBytes        int64
	Membership       remote.Membership
	Log              *zap.Logger
}

// LongestTime stands for longer times, such as the largest duration for "never", so that their multiples do not
// overflow.
const LongestTime = 365 * 24 * time.Hour

// mostPinsKept leaves some of [layout.MaxPins] to people and backups.
const mostPinsKept = 48

const usualPinsKept = 24

// ReleaseAfter returns how long the records of a state that has shrunk to less than half are kept at
// least; 0 if the program has said how many records stay.
func (c Config) ReleaseAfter() time.Duration {
	if c.Retain != 0 {
		return 0
	}
	return min(max(c.History, 10*time.Minute), LongestTime)
}

// WithDefaults sets the fields that the config leaves out.
func (c Config) WithDefaults() Config {
	set(&c.Epoch, cmp.Or(c.State.Epoch, time.Second))
	set(&c.PinsKept, usualPinsKept)
	set(&c.SealTimeout, 10*time.Second)
	c.Epoch, c.SealTimeout = min(c.Epoch, LongestTime), min(max(c.SealTimeout, time.Millisecond), LongestTime)
	if c.Retain == 0 {
		set(&c.History, min(time.Minute, cmp.Or(c.State.EraseAfter/3, time.Minute)))
	}
	set(&c.Retain, 64)
	set(&c.Names, 1024)
	set(&c.BacklogBytes, 32<<30)
	set(&c.FeedHistory, 1<<30)
	set(&c.SendBytes, 256<<20)
	if c.Log == nil {
		c.Log = logs.Default()
	}
	return c
}

func set[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// RecordGap returns the least time between two records on average; 0 without a budget.
func (c Config) RecordGap() time.Duration {
	budget := cmp.Or(c.RecordsPerSecond, c.State.RecordsPerSecond)
	if budget == 0 {
		return 0
	}
	return time.Duration(float64(time.Second) / budget)
}

// With the setting state.memory, few events are in flight: a barrier waits behind them, and each may
// bring a state into memory.
const (
	leastInFlight = 512 << 10
	inFlightShare = 128 // of the memory
)

// Limits returns the bounds of the engine, for an app whose keys send events or do not.
func (c Config) Limits(sends bool) api.Limits {
	given := c.State.Cluster.Limits.WithDefaults()
	limits := api.Limits{
		InFlight: int64(given.InFlight), History: int64(given.History), Producers: c.Names, Sources: c.Names,
	}
	if memory := int64(c.State.Memory); memory > 0 {
		limits.InFlight = min(limits.InFlight, max(leastInFlight, memory/inFlightShare))
	}
	if sends {
		limits.Sends = c.SendBytes
	}
	return limits
}

// PinnedFor returns how far back the pins by schedule reach in a busy store.
func (c Config) PinnedFor() time.Duration {
	return min(c.PinEvery, LongestTime) * time.Duration(cmp.Or(c.PinsKept, usualPinsKept))
}
