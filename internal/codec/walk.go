package codec

import "iter"

// This file finds the fields of an encoded struct without its type. It copies and decodes nothing.

// Fields yields the name and the encoded value of each field of a struct, unless that is null or has a number
// as its name. Any other value has no fields.
func Fields(encoded []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(name, value []byte) bool) {
		major, left, rest, ok := cutHead(encoded)
		for ; ok && major == cborMap && left > 0; left-- {
			var key, value []byte
			if key, rest, ok = cutItem(rest); !ok {
				return
			}
			if value, rest, ok = cutItem(rest); !ok {
				return
			}
			name, _, isText := cutString(key, cborText)
			if isText && value[0] != cborNull && !yield(name, value) {
				return
			}
		}
	}
}

// FieldAt returns the encoded value at a path of [Fields]; nil if there is none.
func FieldAt(encoded []byte, path ...string) []byte {
	for _, name := range path {
		encoded = fieldIn(encoded, name)
	}
	return encoded
}

func fieldIn(encoded []byte, wanted string) []byte {
	for name, value := range Fields(encoded) {
		if string(name) == wanted {
			return value
		}
	}
	return nil
}
