package entity

import (
	"cmp"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// This file converts between the pending items of a hold and the values of package steps.

// wait returns what the library knows of an item of a hold.
func (p *Pending) wait() pending.Wait { return pending.ParseWait(p.head().Wait) }

func (p *Pending) setWait(w *pending.Wait) {
	p.editHead(func(h *pending.Head) { h.Wait = w.Encode() })
}

func (p *Pending) editWait(edit func(*pending.Wait)) {
	p.editHead(func(h *pending.Head) {
		w := pending.ParseWait(h.Wait)
		edit(&w)
		h.Wait = w.Encode()
	})
}

// holdIn returns the holder and the steps among some items.
func holdIn(items []Pending) (h steps.Hold) {
	for i := range items {
		if p := &items[i]; p.isStep() {
			if h.Steps == nil {
				h.Steps = make([]steps.Step, 0, min(len(items)-i, 1024)) // steps come almost last
			}
			h.Steps = append(h.Steps, p.step())
		} else if p.isHolder() {
			h.Wait = p.wait()
			h.Since = p.Since
		}
	}
	return h
}

// step returns the step that an item stores.
func (p *Pending) step() steps.Step {
	x := steps.Step{Running: p.kind().IsRunningStep(), Name: p.Name, Body: p.Body, Call: p.Call, Since: p.Since}
	x.ParseHead(p.Head)
	switch {
	case p.Call != "":
		x.Sort = steps.Call
	case p.Name == pending.SleepName:
		x.Sort = steps.Sleep
	case p.Name == pending.ValueName:
		x.Sort = steps.Value
	case p.Name == pending.SkippedName:
		x.Sort = steps.Skipped
	default:
		x.To = p.To
	}
	return x
}

// itemOf returns the item that stores a step of the entity with a key.
func itemOf(x *steps.Step, key string) Pending {
	p := Pending{
		At: withoutTime, From: pending.RunningStep, To: x.To, Name: x.Name, Body: x.Body,
		Call: x.Call, Since: x.Since, Head: x.EncodeHead(),
	}
	if !x.Running {
		p.From = pending.EndedStep
		p.To = cmp.Or(p.To, key) // with a receiver it no longer counts as a call that is to be made
	}
	return p
}

// steps returns the items of the steps, in the order of [holdIn].
func (q *itemList) steps() (all []*Pending) {
	for i := q.firstWithoutTime(); i < q.len(); i++ {
		if p := q.at(i); p.isStep() {
			all = append(all, p)
		}
	}
	return all
}

// firstWithoutTime returns the index before which there is no step and no call.
func (q *itemList) firstWithoutTime() int { return q.dueBy(withoutTime - 1) }

// resultBytes returns about how much the results of the steps take.
func (q *itemList) resultBytes() (n int) {
	for i := q.firstWithoutTime(); i < q.len(); i++ {
		if p := q.at(i); p.kind() == pending.ResultItem {
			n += len(p.Head)
		}
	}
	return n
}
