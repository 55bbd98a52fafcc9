package lifecycle

import (
	"strconv"
	"strings"

	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// isShape reports whether a key is that of a long shape.
func isShape(key string) bool { return strings.HasPrefix(key, layout.Shape) }

// recordNumber undoes [layout.Record]. It returns false for any other key.
func recordNumber(key string) (seq uint64, isRecord bool) {
	seq, err := strconv.ParseUint(strings.TrimPrefix(key, layout.Ledger), 10, 64)
	return seq, err == nil && layout.Record(seq) == key
}

// decodeRecord reads the object of a record. The record may lack its shape.
func decodeRecord(seq uint64, object []byte) (*ledger.Record, error) {
	form, err := ledger.NewStoredForm()
	if err != nil {
		return nil, err
	}
	return form.Read(seq, object)
}
