package ingest

import (
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
)

// postponedError ends a reader whose decoder is to get a record again.
type postponedError struct {
	record   *api.UndecodableError
	needsFix bool // its failure is not temporary
}

func (e *postponedError) Error() string {
	return fmt.Sprintf("the record at position %d waits for its decoder (if that can never succeed, reject the record with sheaf skip-event): %v",
		e.record.Position, e.record.Err)
}

func (e *postponedError) Unwrap() error { return e.record.Err }
