package window

import (
	"math"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/partition/step"
)

// All sums of times and durations are in milliseconds. There no Duration overflows, since the engine bounds times as millisOf does.

func timeOf(millis int64) time.Time { return time.UnixMilli(millis).UTC() }

// millisOf returns the first millisecond that is not before a time, and at most about 140 million years away.
func millisOf(at time.Time) int64 {
	const bound, milli = 1 << 52, int(time.Millisecond)
	return min(max(at.Unix(), -bound), bound)*1000 + int64((at.Nanosecond()+milli-1)/milli)
}

func now(t *sheaf.Turn) int64 { return step.Of(t).Now() }

// appTime returns the time up to which wake-ups have run.
func appTime(t *sheaf.Turn) int64 { return step.Of(t).AppTime() }

// passed returns the app's time less a grace. What ends up to there is over, whether or not its key has been woken yet. After the last wake-ups,
// everything is.
func passed(t *sheaf.Turn, grace time.Duration) int64 {
	if t.Ending() {
		return math.MaxInt64
	}
	return before(appTime(t), grace.Milliseconds())
}

// isLate reports whether the event of a turn is older than a grace allows, or than that of an earlier program has allowed.
func isLate(t *sheaf.Turn, grace time.Duration, of step.Setting) bool {
	at := now(t)
	return at < passed(t, grace) || at < appTime(t) && at < step.Of(t).Closed(of)
}

func before(at, by int64) int64 { return max(at, math.MinInt64+by) - by }

// due returns the time up to which a turn ends things, after a delay. For a wake-up after the end of all sources that is all of them, since a key
// then gets only so many.
func due(t *sheaf.Turn, delay int64) int64 {
	switch {
	case t.Origin() == "" && t.Ending():
		return math.MaxInt64
	case step.Follows(t):
		return before(appTime(t), delay)
	}
	return now(t) - delay
}

// dropFirst removes the oldest items, and moves none of the others: in a backfill a key has very many, and each wake-up ends one.
func dropFirst[T any](all []T, n int) []T {
	clear(all[:n])
	return all[n:]
}

// wakeAt sets the key's timer for a part of its state, which it gets by a pointer. The zero time says that the part
// needs none. An earlier timer stays if another part may need it, so each part must expect to be woken early.
func wakeAt(t *sheaf.Turn, part any, at time.Time) {
	if shared := step.Of(t).Shared(part); shared != 0 && (at.IsZero() || shared < millisOf(at)) {
		at = timeOf(shared)
	}
	t.WakeAt(at)
}

// release is wakeAt for a part that has nothing left. The key goes if its other fields, such as a balance, are empty.
func release(t *sheaf.Turn, part any) {
	host := step.Of(t)
	if shared := host.Shared(part); shared != 0 {
		t.WakeAt(timeOf(shared))
		return
	}
	host.Release()
}
