package storetool

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/vnode"
)

// keyReader returns the function that decodes the canonical bytes of keys for package json. Keys that are arrays of bytes stay
// bytes, which package json writes as base64.
func keyReader(codec string) (func(encoded []byte) (any, error), error) {
	text, signed, unsigned := vnode.NewKeyOps[string](), vnode.NewKeyOps[int64](), vnode.NewKeyOps[uint64]()
	switch {
	case codec == text.ID():
		return func(b []byte) (any, error) {
			key, err := text.Decode(b)
			return cli.JSONText(key), err
		}, nil
	case codec == signed.ID():
		return func(b []byte) (any, error) { return signed.Decode(b) }, nil
	case codec == unsigned.ID():
		return func(b []byte) (any, error) { return unsigned.Decode(b) }, nil
	case strings.HasPrefix(codec, "bytes"):
		return func(b []byte) (any, error) { return b, nil }, nil
	}
	return nil, fmt.Errorf("the state has keys of the unknown codec %q: use the release of sheaf that its program uses", codec)
}

// stateReader decodes states of the codec [vnode.CBOR] without their types, for package json.
type stateReader struct{ mode cbor.DecMode }

func newStateReader() (stateReader, error) {
	mode, err := cbor.DecOptions{ // the limits are those of the codec
		MaxArrayElements: math.MaxInt32,
		MaxMapPairs:      math.MaxInt32,
		MaxNestedLevels:  math.MaxUint16,
		UTF8:             cbor.UTF8DecodeInvalid,
		BigIntDec:        cbor.BigIntDecodePointer, // package json writes only pointers to big.Int as numbers
	}.DecMode()
	return stateReader{mode}, err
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

// read decodes a value that is not empty.
func (r stateReader) read(encoded []byte) (any, error) {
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
		return cli.JSONText(text), err
	}
	return v, err
}

func (r stateReader) list(encoded []byte) (any, error) {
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
func (r stateReader) object(encoded []byte) (any, error) {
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
