package upgrade

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/codec"
)

const emptyStruct = "\xa0" // in CBOR

// Within returns the chain for a struct of some shape, of which one field has the values of this
// chain. Its other fields are the same in all versions.
func (c Chain) Within(shape, field string) Chain {
	inner := strings.Split(codec.PartOf(shape, field), "\n")
	others := slices.DeleteFunc(strings.Split(shape, "\n"), func(line string) bool {
		return slices.Contains(inner, line)
	})
	around := func(shape string) string { return strings.Join(others, "\n") + "\n" + codec.ShapeAt(field, shape) }
	var outer Chain
	for _, s := range c {
		outer = append(outer, Step{
			from: s.from, old: around(s.old), new: around(s.new),
			convert:  inField(field, s.convert),
			fromJSON: inFieldOfJSON(field, s.fromJSON),
		})
	}
	return outer
}

// inField returns the function that converts one field of a struct. A field that is zero may be missing.
func inField(field string, convert func([]byte) ([]byte, error)) func([]byte) ([]byte, error) {
	structs := codec.New[map[string]cbor.RawMessage]()
	return func(data []byte) (_ []byte, err error) {
		var fields map[string]cbor.RawMessage
		if err := structs.Decode(data, &fields); err != nil {
			return nil, err
		}
		if len(fields) == 0 {
			fields = map[string]cbor.RawMessage{}
		}
		if fields[field] == nil {
			fields[field] = []byte(emptyStruct)
		}
		fields[field], err = convert(fields[field])
		if err != nil {
			return nil, err
		}
		return structs.Append(nil, &fields)
	}
}

// inFieldOfJSON returns the function that encodes a struct from JSON: one field with read, and the
// others as texts, lists of texts or booleans.
func inFieldOfJSON(field string, read func([]byte) ([]byte, error)) func([]byte) ([]byte, error) {
	return func(text []byte) ([]byte, error) {
		var given map[string]json.RawMessage
		if err := json.Unmarshal(text, &given); err != nil {
			return nil, err
		}
		fields := map[string]cbor.RawMessage{}
		for name, value := range given {
			encode := FromJSON(Strict[string]())
			switch {
			case name == field:
				encode = read
			case string(value) == "true" || string(value) == "false":
				encode = FromJSON(Strict[bool]())
			case bytes.HasPrefix(value, []byte("[")):
				encode = FromJSON(Strict[[]string]())
			}
			data, err := encode(value)
			if err != nil {
				return nil, err
			}
			fields[name] = data
		}
		return cbor.Marshal(fields)
	}
}

// OfPatches returns the chain for structs that hold only the fields which are to be set. What a step
// gives even the zero value, such as the default of a new field, is left out of them.
func (c Chain) OfPatches() Chain {
	patches := slices.Clone(c)
	for i, s := range c {
		patches[i].convert = withoutDefaults(s.convert)
	}
	return patches
}

func withoutDefaults(convert func([]byte) ([]byte, error)) func([]byte) ([]byte, error) {
	structs := codec.New[map[string]cbor.RawMessage]()
	fieldsOf := func(data []byte) (fields map[string]cbor.RawMessage, err error) {
		data, err = convert(data)
		if err == nil {
			err = structs.Decode(data, &fields)
		}
		return fields, err
	}
	return func(data []byte) ([]byte, error) {
		fields, err := fieldsOf(data)
		if err != nil {
			return nil, err
		}
		defaults, _ := fieldsOf([]byte(emptyStruct)) // a step that refuses the zero value has none
		maps.DeleteFunc(fields, func(name string, value cbor.RawMessage) bool {
			return bytes.Equal(value, defaults[name])
		})
		return structs.Append(nil, &fields)
	}
}
