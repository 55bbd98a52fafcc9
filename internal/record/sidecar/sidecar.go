// Package sidecar reads and writes the small objects that stand beside the ledger. No record names a
// sidecar object, so any release can open a store that has one, and no state depends on it.
//
// A sidecar object is a line of JSON, and one with the CRC-32 of that in hexadecimal. It is overwritten.
package sidecar

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/sheaf-go/sheaf/backend"
)

// Read returns a sidecar object. It is zero if the object is absent or damaged: its owner writes it again.
func Read[T any](ctx context.Context, objects backend.Objects, key string) (T, error) {
	var none, read T
	data, err := objects.Get(ctx, key, backend.Range{})
	if err != nil && !errors.Is(err, backend.ErrNotFound) {
		return none, err
	}
	if text, _, _ := bytes.Cut(data, []byte("\n")); !bytes.Equal(data, withSum(text)) || json.Unmarshal(text, &read) != nil {
		return none, nil //nolint:nilerr // see above
	}
	return read, nil
}

// Write writes a sidecar object.
func Write[T any](ctx context.Context, objects backend.Objects, key string, v T) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return objects.Put(ctx, key, withSum(text))
}

func withSum(text []byte) []byte {
	return fmt.Appendf(nil, "%s\n%08x\n", text, crc32.ChecksumIEEE(text))
}
