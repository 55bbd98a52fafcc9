package pending

import (
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// ItemsOf returns what is pending in the encoded state of one entity, without its [Review].
func ItemsOf(key string, state []byte) ([]Item, error) {
	var part libraryPart
	if err := codec.New[libraryPart]().Decode(state, &part); err != nil {
		return nil, fmt.Errorf("decode the state of %q: %w", key, err)
	}
	part.Pending = slices.DeleteFunc(part.Pending, func(x Stored) bool { return x.From == Review })
	items := make([]Item, len(part.Pending))
	for i, stored := range part.Pending {
		head, _ := ParseHead(stored.Head) // the digest of the segment has covered it
		items[i] = Item{key, stored, head, len(items) >= Crowd}
	}
	return items, nil
}
