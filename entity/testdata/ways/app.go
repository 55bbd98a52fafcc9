// Package ways sends commands of any types by every way, and compares what arrives with what was sent.
package ways

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

type kinds struct{ Probe *Probe }

// Probe describes the values that it has got. Its id begins with the name of their way.
type Probe struct{ Got []string }

// The ways that need something of the receiver or of a sender.
const (
	sent       = "sent"
	ownTimer   = "a timer to itself"
	otherTimer = "a timer to another"
	longTimer  = "a timer across a restart"
	waited     = "waiting across a restart"
	letter     = "the JSON of a dead letter"
	called     = "a request and its result"
	returned   = "Refused"
	refuser    = "refuser"
)

// mended says that the program neither panics nor refuses any more.
var mended atomic.Bool

// Note describes a value that has arrived.
func (p *Probe) Note(value any) { p.Got = append(p.Got, describe(reflect.ValueOf(value))) }

// Take is the method Apply of each command.
func (p *Probe) Take(t *entity.Turn, command any) error {
	way, _, _ := strings.Cut(t.ID(), "/")
	switch {
	case way == waited && !mended.Load():
		panic("a bug")
	case way == refuser, way == letter && !mended.Load():
		return errors.New("refused")
	}
	p.Note(command)
	return nil
}

// Type is a command, and a request with the same fields. Each function draws its value from a seed.
type Type struct {
	goType    reflect.Type
	parts     []entity.Part
	telling   func(id string, seed uint64) entity.Event
	send      func(t *entity.Turn, id string, seed uint64)
	sendAfter func(t *entity.Turn, d time.Duration, id string, seed uint64)
	call      func(t *entity.Turn, seed uint64)
}

// Of returns a type. The result of a call is the request as its function has got it.
func Of[C entity.Command[Probe], R entity.Request[Probe, C]]() Type {
	echo := func(_ context.Context, _ string, request R) (C, error) {
		return reflect.ValueOf(request).Convert(reflect.TypeFor[C]()).Interface().(C), nil
	}
	return Type{
		goType:  reflect.TypeFor[C](),
		parts:   []entity.Part{entity.Applies[C, Probe](), entity.Calls[R, Probe](echo, entity.CallLimits{})},
		telling: func(id string, seed uint64) entity.Event { return entity.Telling[Probe](id, drawn[C](seed)) },
		send:    func(t *entity.Turn, id string, seed uint64) { entity.Send[Probe](t, id, drawn[C](seed)) },
		sendAfter: func(t *entity.Turn, d time.Duration, id string, seed uint64) {
			entity.SendAfter[Probe](t, d, id, drawn[C](seed))
		},
		call: func(t *entity.Turn, seed uint64) { entity.Call[Probe, C](t, drawn[R](seed)) },
	}
}

// types are those of the test.
var types []Type

// launch makes an entity send a sample on a way.
type launch struct {
	Way    string
	Sample sample
}

func (c launch) Apply(t *entity.Turn, _ *Probe) error {
	of, id, seed := types[c.Sample.Type], c.Sample.id(c.Way), c.Sample.Seed
	switch c.Way {
	case sent, waited:
		of.send(t, id, seed)
	case returned:
		of.send(t, c.Sample.id(refuser), seed)
	case ownTimer, otherTimer:
		of.sendAfter(t, time.Second, id, seed)
	case longTimer:
		of.sendAfter(t, time.Minute, id, seed)
	case called:
		of.call(t, seed)
	}
	return nil
}

// event returns the command for the entity that sends the sample.
func (c launch) event() entity.Event {
	if c.Way == sent || c.Way == waited || c.Way == otherTimer {
		return entity.Telling(c.Sample.id("sender of "+c.Way), c)
	}
	return entity.Telling(c.Sample.id(c.Way), c)
}
