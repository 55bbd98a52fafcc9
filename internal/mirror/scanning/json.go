package scanning

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// A JSON column has values as they are stored, whatever methods their types have for JSON. So package
// json only splits the text here, and each scalar is set as a column would be.

func setJSON(v reflect.Value, c cell) error {
	text := json.RawMessage(c.text())
	if !json.Valid(text) {
		return fmt.Errorf("%.50q is no JSON: use another type, such as string", text)
	}
	return readJSON(v, text)
}

// readJSON reads valid JSON into a zero value.
func readJSON(v reflect.Value, text json.RawMessage) error {
	if text.Kind() == 'n' {
		return nil
	}
	v = allocate(v)
	switch sort := codec.SortOf(v.Type()); sort {
	case codec.SortList:
		return readList(v, text)
	case codec.SortMap:
		return readMap(v, text)
	case codec.SortStruct:
		return readStruct(v, text)
	case codec.SortRawJSON:
		v.SetBytes(unescapeJSON(text))
		return nil
	case codec.SortMessage:
		m, _ := reflect.TypeAssert[proto.Message](v.Addr())
		return protovalue.ReadMessage(unescapeJSON(text), m)
	case codec.SortAny:
		return readUntyped(v, text)
	default:
		return readScalar(v, sort, text)
	}
}

// unescapeJSON undoes the escapes in all texts of valid JSON.
func unescapeJSON(text []byte) []byte {
	return []byte(strings.ReplaceAll(mapping.UnescapeText(string(text)), "\x00", `\u0000`))
}

func readScalar(v reflect.Value, sort codec.Sort, text json.RawMessage) error {
	scalar := strings.TrimSpace(string(text))
	if text.Kind() == '"' {
		if err := json.Unmarshal(text, &scalar); err != nil {
			return err
		}
	}
	if sort != codec.SortBytes {
		return setterOf(v.Type())(v, cell{value: scalar})
	}
	b, err := base64.StdEncoding.DecodeString(scalar)
	if err != nil {
		if b, err = fromHex(scalar); err != nil {
			return err
		}
	}
	return setBytes(v, cell{value: b})
}

func readUntyped(v reflect.Value, text json.RawMessage) error {
	if v.Kind() == reflect.Interface {
		return json.Unmarshal(unescapeJSON(text), v.Addr().Interface())
	}
	own := codec.SparseOf(v.Type())
	err := own.FromJSON(unescapeJSON(text), v.Addr().Interface())

	// Bytes look like a text, and only the type can tell which it has written.
	var b []byte
	if err != nil && text.Kind() == '"' && json.Unmarshal(text, &b) == nil {
		v.SetZero()
		return own.FromJSON(fmt.Appendf(nil, `{"$hex":"%x"}`, b), v.Addr().Interface())
	}
	return err
}

func readList(v reflect.Value, text json.RawMessage) error {
	var elements []json.RawMessage
	if json.Unmarshal(text, &elements) != nil {
		return fmt.Errorf("%.50s is no list, as a %v needs: use another type", text, v.Type())
	}
	if v.Kind() == reflect.Slice && len(elements) > 0 {
		v.Set(reflect.MakeSlice(v.Type(), len(elements), len(elements)))
	}
	if len(elements) > v.Len() {
		return fmt.Errorf("%d elements do not fit the type %v: use a slice", len(elements), v.Type())
	}
	for i, element := range elements {
		if err := readJSON(v.Index(i), element); err != nil {
			return err
		}
	}
	return nil
}

func membersOf(text json.RawMessage, into reflect.Type) (members map[string]json.RawMessage, _ error) {
	if json.Unmarshal(text, &members) != nil {
		return nil, fmt.Errorf("%.50s is no object, as a %v needs: use another type", text, into)
	}
	return members, nil
}

func readMap(v reflect.Value, text json.RawMessage) error {
	members, err := membersOf(text, v.Type())
	if len(members) == 0 {
		return err
	}
	v.Set(reflect.MakeMapWithSize(v.Type(), len(members)))
	for name, member := range members {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		keyText := json.RawMessage(name)
		if sort := codec.SortOf(key.Type()); sort != codec.SortStruct && sort != codec.SortList {
			keyText = mapping.AppendJSONText(nil, name)
		}
		if err := readJSON(key, keyText); err != nil {
			return err
		}
		if err := readJSON(value, member); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
	return nil
}

// readStruct skips the members that the struct lacks, since a row may want only some.
func readStruct(v reflect.Value, text json.RawMessage) error {
	members, err := membersOf(text, v.Type())
	if err != nil {
		return err
	}
	for name, member := range members {
		if path := pathOfMember(v.Type(), mapping.UnescapeText(name)); path != nil {
			outer := (&field{path: path[:len(path)-1]}).in(v)
			if err := readJSON(outer.Field(path[len(path)-1]), member); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

// pathOfMember finds a field by its name in JSON, or else by that name in another case; nil if there is none.
func pathOfMember(t reflect.Type, name string) (path []int) {
	for _, m := range membersOfType(t) {
		if m.name == name {
			return m.path
		}
		if path == nil && strings.EqualFold(m.name, name) {
			path = m.path
		}
	}
	return path
}
