package journal

import (
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/hidden"
)

// Create is Begin without a ledger.
func Create(d Disk, rec *backend.Record) error {
	hidden.Of(rec).ID = 0x5eaf5eaf5eaf5eaf
	return create(d, IDOf(rec), rec)
}
