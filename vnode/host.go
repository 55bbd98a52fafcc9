package vnode

import (
	"github.com/sheaf-go/sheaf/internal/base/hidden"
	"github.com/sheaf-go/sheaf/internal/partition/gate"
	"github.com/sheaf-go/sheaf/internal/partition/heat"
	"github.com/sheaf-go/sheaf/internal/partition/stall"
)

// host is what the engine gives a vnode besides its [Instance], which is released and so cannot
// gain methods. An actor without a host is not watched, never waits at a gate, never rests, has no
// bound on its sends and writes no notes.
type host interface {
	// Watch returns the watch that looks for calls of the app that do not return.
	Watch(v ID) *stall.Watch
	// Gauge returns the gauge of the busiest keys of v.
	Gauge(v ID) *heat.Gauge
	// Gate returns the gate that vnodes pass before they capture.
	Gate() *gate.Gate

	board
	sendGauge
	journal
}

// hostDoor is embedded in an [Actor], and holds its method connect. The engine passes its host as
// an argument, so the compiler checks every method.
type hostDoor = hidden.Value[func(host)]

func (a *Actor[K, E, S]) openHostDoor() { *hidden.Of(&a.hostDoor) = a.connect }

// connect gives a new actor its host, before its first message.
func (a *Actor[K, E, S]) connect(h host) {
	a.host = h
	a.gauge = h.Gauge(a.id)
	a.place = h.Gate().PlaceOf(int(a.id))
	a.watch = h.Watch(a.id)
	if a.watch.Timeout() > 0 {
		timeTurns(a)
	}
	if a.app.Sends != nil {
		a.bound.gauge = h
	}
	if len(a.app.Results) == 0 { // a result needs the partial of every vnode in each epoch
		a.rest.board = h
	}
}
