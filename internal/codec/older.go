package codec

import (
	"reflect"
	"strings"
)

// This file reads what earlier releases of Sheaf have stored.

// alignEnvelopes rewrites the structs of one shape that are envelopes in another. Release v0.3.0
// stored an envelope as a struct, with all of the library's fields.
func alignEnvelopes(types, other map[string]string) {
	for path, kind := range other {
		if kind != kindEnvelope || types[path] != "struct" {
			continue
		}
		prefix := strings.TrimPrefix(path+".", "..")
		if _, has := types[prefix+contentField]; !has {
			continue
		}
		types[path] = kindEnvelope
		for inner := range types {
			field, inside := strings.CutPrefix(inner, prefix)
			if inside && isLibraryField(field) {
				delete(types, inner)
			}
		}
	}
}

// isLibraryField reports whether v0.3.0 listed a path for the library's part of an envelope.
func isLibraryField(path string) bool {
	return path == "LastTimer" || strings.HasPrefix(path, "Pending[]")
}

// wireKey is the encoded key "$wire". In the map of a message with unknown fields, it holds the
// whole message in its wire form.
const wireKey = "\x65$wire"

// legacyMessage reads a map into the pointer to a message.
//
// Release v0.4.0 took a protobuf message inside another value for a struct, and wrote a map of its
// exported fields. Releases up to v0.8.0 could do so too. The form occurs only in the codecs that a
// program wraps in one of its own.
func (r *mixedReader) legacyMessage(f *form, v reflect.Value) error {
	fields := r.item()
	all, _ := entriesOf(fields)
	if wire := all[wireKey]; len(wire) > 0 && classOf(wire[0]) == someBytes {
		whole := mixedReader{library: r.library, rest: wire}
		return whole.value(f, v)
	}
	return r.whole.Unmarshal(fields, v.Addr().Interface())
}
