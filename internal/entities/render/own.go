package render

import (
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
)

// Own decodes the program's part of an entity's state for package json; nil if the entity has none.
func (r Renderer) Own(encoded []byte) (any, error) {
	reader, err := display.NewReader()
	if err != nil {
		return nil, err
	}
	state, err := reader.Read(r.prepare(codec.WholeValue, encoded))
	envelope, _ := state.(map[string]any)
	kinds, _ := envelope["Of"].(map[string]any)
	for _, own := range kinds {
		if own != nil { // at most one is set, and a tag may have given it any name
			return own, nil
		}
	}
	return nil, err
}
