//go:build slow

package outages_test

import (
	"context"
	"slices"
	"time"
)

// fault begins at a member, and returns the function that ends it.
type fault func(c *cluster, m *member) (heal func())

func killed(c *cluster, m *member) (heal func()) {
	c.kill(m)
	return func() { c.open(slices.Index(c.all, m)) }
}

func frozen(c *cluster, m *member) (heal func()) {
	open, resume := m.way.close(), c.network.Suspend(m.address)
	return func() {
		open()
		resume()
	}
}

func withoutStore(_ *cluster, m *member) (heal func()) { return m.way.close() }

func slowStore(_ *cluster, m *member) (heal func()) {
	m.way.extra.Store(int64(1500 * time.Millisecond))
	return func() { m.way.extra.Store(0) }
}

// stuttering lets a member stand still for 0.9 s of each second.
func stuttering(c *cluster, m *member) (heal func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	over := make(chan struct{})
	go func() {
		defer close(over)
		for ; ctx.Err() == nil; sleep(100 * time.Millisecond) {
			resume := frozen(c, m)
			sleep(900 * time.Millisecond)
			resume()
		}
	}()
	return func() {
		cancel()
		<-over
	}
}

// slowCaptures leaves a member awake, but lets it take 0.6 s to capture an account.
func slowCaptures(_ *cluster, m *member) (heal func()) {
	m.captureTakes.Store(int64(600 * time.Millisecond))
	return func() { m.captureTakes.Store(0) }
}
