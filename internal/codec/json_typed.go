package codec

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// AmbiguousError says that JSON is one value in the stored form, and another or none on a route.
type AmbiguousError struct {
	Stored, OnRoute []byte // both as [ToJSON] writes them
	Refusal         error  // of a type's own method, instead of OnRoute
}

func (e *AmbiguousError) Error() string {
	if e.Refusal != nil {
		return fmt.Sprintf("the app's route refuses them (%.300v), but in the stored form they are %s",
			e.Refusal, excerpt(e.Stored, 0))
	}
	same := 0
	for same < min(len(e.Stored), len(e.OnRoute)) && e.Stored[same] == e.OnRoute[same] {
		same++
	}
	return fmt.Sprintf("they could mean %s, as on the app's route, or %s, as in a dead letter",
		excerpt(e.OnRoute, same), excerpt(e.Stored, same))
}

// excerpt cuts a long text down to the part around an offset.
func excerpt(text []byte, at int) string {
	const reach = 150
	if len(text) <= 2*reach {
		return string(text)
	}
	part := text[max(0, at-reach):min(len(text), at+reach)]
	return "…" + string(bytes.ToValidUTF8(part, nil)) + "…"
}

// EncodeTyped encodes JSON that a person may have written as for a route of the app, or [ToJSON] in the
// stored form. If those readings differ, the error is an [*AmbiguousError]. It also reports whether
// [Sparse.FromJSON] reads the same from the text.
func (c *Sparse) EncodeTyped(text []byte) (encoded []byte, isStored bool, _ error) {
	var isNamed bool // the text says more than its stored form, which has no zeros
	stored, errStored := c.encodeRead(func(v any) error {
		err := c.FromJSON(text, v)
		isNamed = protovalue.NameZeros(text, v)
		return err
	})
	if errors.Is(errStored, errTwice) { // package json would take the last
		return nil, false, errStored
	}
	onRoute, errRoute := c.encodeRead(func(v any) error { return protovalue.ReadStrictJSON(text, v) })
	switch {
	case errStored != nil && errRoute != nil:
		return nil, false, errStored
	case errStored != nil:
		return onRoute, false, nil
	case errRoute != nil: // one field in the stored form does not tell what the others mean
		onRoute, errRoute = c.encodeRead(func(v any) error {
			err := c.of.readJSON(&jsonReader{methodsFirst: true}, text, reflect.ValueOf(v).Elem())
			protovalue.NameZeros(text, v)
			return err
		})
	}
	if errRoute == nil && bytes.Equal(stored, onRoute) {
		return stored, !isNamed, nil
	}
	both := &AmbiguousError{Refusal: errRoute}
	both.Stored, _ = ToJSON(stored) // without a text it is refused all the same
	both.OnRoute, _ = ToJSON(onRoute)
	return nil, true, both
}

// encodeRead encodes the value that a function sets through a pointer.
func (c *Sparse) encodeRead(read func(pointer any) error) (encoded []byte, _ error) {
	err := recovering(func() (err error) {
		v := reflect.New(c.of.typ).Interface()
		if err = read(v); err == nil {
			encoded, err = c.Append(nil, v)
		}
		return err
	})
	return encoded, err
}

// hasMethodFor reports whether package json gives a value to a method of the type.
func (f *form) hasMethodFor(n *node) bool {
	return has[json.Unmarshaler](f.typ) || has[encoding.TextUnmarshaler](f.typ) && n.class == aText
}

// isNullOrMark reports whether n has a meaning that does not depend on its type.
func (n *node) isNullOrMark() bool { return n.class == aNull || len(n.keys) == 1 && isMark(n.keys[0]) }
