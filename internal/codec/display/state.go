package display

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// Reader decodes states.
type Reader struct{ mode cbor.DecMode }

// NewReader returns a reader with the limits of the codec.
func NewReader() (Reader, error) {
	mode, err := cbor.DecOptions{
		MaxArrayElements: math.MaxInt32,
		MaxMapPairs:      math.MaxInt32,
		MaxNestedLevels:  math.MaxUint16,
		UTF8:             cbor.UTF8DecodeInvalid,
		BigIntDec:        cbor.BigIntDecodePointer, // package json writes only pointers to big.Int as numbers
	}.DecMode()
	return Reader{mode}, err
}

// rawKey is the encoding of a map's key. Unlike the key itself, it can always be the key of a Go map.
type rawKey string

// UnmarshalCBOR copies the encoding.
func (k *rawKey) UnmarshalCBOR(encoded []byte) error {
	*k = rawKey(encoded)
	return nil
}

// Major types of CBOR: the upper three bits of the first byte.
const (
	majorArray = 4
	majorMap   = 5
	majorTag   = 6
)

// zoneTag marks a time whose text ends in the name of its zone, in brackets; see package codec.
const zoneTag = 0x5a4f4e45

// Read decodes a state.
func (r Reader) Read(encoded []byte) (any, error) {
	if err := r.mode.Wellformed(encoded); err != nil {
		return nil, err
	}
	return r.read(encoded)
}

// read decodes a value that is not empty.
func (r Reader) read(encoded []byte) (any, error) {
	switch encoded[0] >> 5 {
	case majorArray:
		return r.list(encoded)
	case majorMap:
		return r.object(encoded)
	case majorTag:
		var tag cbor.RawTag
		if err := r.mode.Unmarshal(encoded, &tag); err != nil {
			return nil, err
		}
		if tag.Number == zoneTag {
			return r.zoned(tag.Content)
		}
		if tag.Number != 2 && tag.Number != 3 { // the tags of big integers
			return r.read(tag.Content)
		}
	}
	var v any
	err := r.mode.Unmarshal(encoded, &v)
	if f, ok := v.(float64); ok && (math.IsNaN(f) || math.IsInf(f, 0)) { // JSON has no such numbers
		return fmt.Sprint(f), err
	}
	if text, ok := v.(string); ok {
		return Text(text), err
	}
	return v, err
}

// zoned decodes the content of a [zoneTag] as an RFC 3339 text.
func (r Reader) zoned(encoded []byte) (any, error) {
	v, err := r.read(encoded)
	if text, isText := v.(string); isText {
		v, _, _ = strings.Cut(text, "[")
	}
	return v, err
}

func (r Reader) list(encoded []byte) (any, error) {
	var parts []cbor.RawMessage
	if err := r.mode.Unmarshal(encoded, &parts); err != nil {
		return nil, err
	}
	all := make([]any, len(parts))
	for i, part := range parts {
		var err error
		if all[i], err = r.read(part); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// object decodes a map or a struct. A key that is no text becomes the text of its JSON.
func (r Reader) object(encoded []byte) (any, error) {
	var parts map[rawKey]cbor.RawMessage
	if err := r.mode.Unmarshal(encoded, &parts); err != nil {
		return nil, err
	}
	all := make(map[string]any, len(parts))
	for k, part := range parts {
		key, err := r.read([]byte(k))
		if err != nil {
			return nil, err
		}
		name, isText := key.(string)
		if !isText {
			text, err := json.Marshal(key)
			if err != nil {
				return nil, err
			}
			name = strings.Trim(string(text), `"`)
		}
		if all[name], err = r.read(part); err != nil {
			return nil, err
		}
	}
	return all, nil
}
