package lenient

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// JSON has no header, so a key with another name than its field would leave that zero in silence. The first record
// of a source stands in for one. Later records are not judged: a producer that omits zeros would stop its topic by
// adding a key.
//
// A source knows that record by the position before it, so a replay and a restart come to the same verdict.

// headerContext is found by its type, since a search for a value would cost each record a walk through all parents.
type headerContext struct{ context.Context }

// AsHeader returns the context for the decoder of the first record of a source.
func AsHeader(ctx context.Context) context.Context { return headerContext{ctx} }

var ofRecords = NewReader(Times{}) //nolint:gochecknoglobals // constant, and a decoder of records has no state

// Record is [Decode] for the record of a broker, which has no settings and no columns. The context may be nil.
func Record[E any](ctx context.Context, data []byte) (E, error) {
	e, bad := Decode[E](data, ofRecords)
	if bad != nil {
		return e, bad.Err
	}
	if _, isHeader := ctx.(headerContext); isHeader {
		return e, CheckHeader[E](data)
	}
	return e, nil
}

// CheckHeader refuses an object that both lacks a required field of E and has a key that fills none.
func CheckHeader[E any](data []byte) error { return shapeFor[E]().checkHeader(data) }

func (s *shape) checkHeader(data []byte) error {
	var object map[string]json.RawMessage
	if s == nil || s.exact == nil || json.Unmarshal(data, &object) != nil {
		return nil // only a struct has fields to miss
	}

	var unknown, missing []string
	filled := map[*member]bool{}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		m, _ := s.member([]byte(key))
		filled[m] = true
		if m == nil {
			unknown = append(unknown, key)
		}
	}
	for _, m := range s.required {
		if !filled[m] {
			missing = append(missing, m.key)
		}
	}
	if len(unknown) == 0 || len(missing) == 0 {
		return nil
	}
	const text = "the first record has no key for the field %s, and its key %.80q fills no field: " +
		"give the field a tag with the name of its key, or with omitempty if it may be missing"
	return fmt.Errorf(text, missing[0], unknown[0])
}
