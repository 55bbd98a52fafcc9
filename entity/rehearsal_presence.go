package entity

import (
	"crypto/rand"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// rehearsedLink stands for the connection of a presence that a test has begun.
const rehearsedLink = "sheaftest.1"

// rehearsedVisit returns the method Join or Leave that a cue asks for, and the part that lists its visit.
func (v *visit) rehearsedVisit(cue *inside.Presence) (runnable, *listed, error) {
	if cue.Visit == nil {
		return v.rehearsedLeave(cue.ID)
	}
	x := v.list.byType[reflect.TypeOf(cue.Visit)]
	if x == nil || x.visit == nil {
		return nil, nil, unlistedVisit(reflect.TypeOf(cue.Visit))
	}
	value := reflect.New(x.of.goType)
	value.Elem().Set(reflect.ValueOf(cue.Visit))
	c, err := x.of.encode(value.Interface())
	if err != nil {
		return nil, nil, err
	}
	join, err := x.visit(c.body, pending.Guest{ID: cue.ID, Key: rand.Text(), Link: rehearsedLink})
	return join, x, err
}

// rehearsedLeave finds a presence that is still connected, or that an earlier turn has ended.
func (v *visit) rehearsedLeave(id string) (runnable, *listed, error) {
	p := v.work.Find(func(p *work.Item) bool { return id != "" && p.Guest().ID == id }, work.Timers, work.Presences)
	if p == nil {
		return nil, nil, fmt.Errorf("no presence has the id %q: pass one that Join has returned, and only once", id)
	}
	x := v.list.byName[partName{kindIn(v.key), p.Name()}]
	leave, err := x.visit(p.Body(), pending.Guest{ID: id})
	return endingItem{leave, *p}, x, err
}

// endingItem removes a pending item in the turn of its method.
type endingItem struct {
	runnable
	item work.Item
}

func (e endingItem) run(t *Turn, field unsafe.Pointer) error {
	t.cancel(&e.item)
	return e.runnable.run(t, field)
}
