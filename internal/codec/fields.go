package codec

import (
	"reflect"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// TookNoField reports whether v, which was decoded from data, is a struct that has none of the fields in the data. It then is zero, without an error.
func (c *CBOR[T]) TookNoField(data []byte, v *T) bool { return tookNoField(data, v) }

func tookNoField(data []byte, v any) bool {
	value := reflect.Indirect(reflect.ValueOf(v).Elem())
	return value.Kind() == reflect.Struct && value.IsZero() && sharesNoField(value.Type(), data)
}

func sharesNoField(t reflect.Type, data []byte) bool {
	var stored map[string]cbor.RawMessage
	if cbor.Unmarshal(data, &stored) != nil || len(stored) == 0 {
		return false
	}
	if kind, _ := ownEncoding(t); kind != "" {
		return false
	}
	own := new(typeWalk).fields(t, place{}, nil)
	for _, f := range own {
		for name := range stored {
			if strings.EqualFold(name, f.name) { // as package cbor matches them
				return false
			}
		}
	}
	return len(own) > 0
}
