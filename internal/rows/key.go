package rows

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// PageKey returns the key of a page of an entity, such as "#Room/lobby#17". No kind begins with that sign.
func PageKey(owner string, page uint64) string {
	return "#" + owner + "#" + strconv.FormatUint(page, 10)
}

// PageOf returns the number in the key of a page.
func PageOf(key string) uint64 {
	page, _ := strconv.ParseUint(key[strings.LastIndexByte(key, '#')+1:], 10, 64) // PageKey has made it
	return page
}

// PageKeyExtra is the most bytes by which the key of a page is longer than that of its entity.
const PageKeyExtra = 22

// IsPage reports whether a key is that of a page. Only an app of entities has pages: in any other, a
// key may look like one.
func IsPage[T string | []byte](key T) bool {
	return len(key) > 0 && key[0] == '#' && len(Owner(key)) < len(key)
}

// Owner returns the key of the entity that has a page, and any other key as it is. In an app of
// entities, its hash chooses the vnode.
func Owner[T string | []byte](key T) T {
	if len(key) == 0 || key[0] != '#' {
		return key
	}
	end := len(key) - 1
	for '0' <= key[end] && key[end] <= '9' {
		end--
	}
	if end == 0 || end == len(key)-1 || key[end] != '#' {
		return key
	}
	return key[1:end]
}

// KeyType says how the keys of a collection are encoded.
type KeyType byte

// The types of keys.
const (
	TextKeys KeyType = iota // the bytes of a string
	IntKeys                 // see [IntKey]
	LogKeys                 // the same, for rows that are numbered from 1
)

// quote returns a key as an error shows it.
func (k KeyType) quote(key []byte) string {
	if k == TextKeys {
		return fmt.Sprintf("%.200q", key)
	}
	return strconv.FormatInt(IntOf(key), 10)
}

const (
	intKeyLen = 8
	signBit   = 1 << 63
)

// IntKey encodes a number so that the bytes have the order of the numbers.
func IntKey(n int64) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)^signBit) }

// IntOf undoes IntKey.
func IntOf(key []byte) int64 { return int64(binary.BigEndian.Uint64(key) ^ signBit) }
