package entity

import (
	"bytes"
	"reflect"
	"slices"
)

// A step is known by its receiver, its type and its fields, and not by its place in the method. So a
// fan-out may range over a map. Equal steps are taken in their order.

// takeStored returns the index in the schedule of the step that an earlier run has started for x, or
// [nothing]. It returns each only once.
func (t *Turn) takeStored(x *newStep, of *valueType) int {
	s := t.steps
	at := slices.IndexFunc(s.left, func(i int) bool {
		p := &t.schedule[i]
		return x.isLike(p) && bytes.Equal(p.Body, x.Body)
	})
	if at < 0 && of != nil {
		at = t.closestStored(x, of)
	}
	if at < 0 {
		return nothing
	}
	index := s.left[at]
	copy(s.left[1:], s.left[:at]) // usually it is the first
	s.left = s.left[1:]
	return index
}

// isLike reports whether a stored step has the same receiver and type.
func (x *newStep) isLike(p *Pending) bool {
	return p.Name == x.Name && x.calls == (p.Call != "") && (x.calls || p.To == x.To)
}

// closestStored returns the place among the steps that are left of one that has other bytes than x
// for the same request; -1 if there is none. A migration writes other bytes, and a release may have
// added a field, which it now sets. If the type has changed, only the fields that the stored step has
// set are compared, and the one that has set the most wins.
func (t *Turn) closestStored(x *newStep, of *valueType) (at int) {
	at, most := -1, -1
	var fresh reflect.Value
	for n, i := range t.steps.left {
		p := &t.schedule[i]
		if !x.isLike(p) {
			continue
		}
		stored, err := of.toValue(p.Body)
		if err != nil {
			continue // it has a field that this release lacks
		}
		if !fresh.IsValid() {
			fresh, _ = of.toValue(x.Body) // this codec has just written it
		}
		set, covered := covers(stored, fresh)
		if covered && p.wait().Shape == of.digest {
			_, covered = covers(fresh, stored)
		}
		if covered && set > most {
			at, most = n, set
		}
	}
	return at
}

// covers reports whether b equals a in all that is not zero in a, and counts those values.
func covers(a, b reflect.Value) (set int, ok bool) {
	both := func(a, b reflect.Value) bool {
		n, ok := covers(a, b)
		set += n
		return ok
	}
	switch kind := a.Kind(); {
	case a.IsZero():
		return 0, true
	case kind == reflect.Pointer || kind == reflect.Interface:
		ok = !b.IsNil() && a.Elem().Type() == b.Elem().Type() && both(a.Elem(), b.Elem())
		return set + 1, ok
	case kind == reflect.Struct && hasExportedField(a.Type()):
		for i := range a.NumField() {
			if a.Field(i).CanInterface() && !both(a.Field(i), b.Field(i)) {
				return 0, false
			}
		}
		return set, true
	case kind == reflect.Slice && a.Type().Elem().Kind() != reflect.Uint8:
		ok = a.Len() == b.Len()
		for i := 0; ok && i < a.Len(); i++ {
			ok = both(a.Index(i), b.Index(i))
		}
		return set + 1, ok
	case kind == reflect.Map:
		ok = a.Len() == b.Len()
		for key, value := range a.Seq2() {
			other := b.MapIndex(key)
			ok = ok && other.IsValid() && both(value, other)
		}
		return set + 1, ok
	}
	return 1, reflect.DeepEqual(a.Interface(), b.Interface())
}

// hasExportedField tells a struct of the program from one such as [time.Time].
func hasExportedField(t reflect.Type) bool {
	for f := range t.Fields() {
		if f.IsExported() {
			return true
		}
	}
	return false
}
