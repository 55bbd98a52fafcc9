package local

import (
	"fmt"
	"time"
)

// The operations on the store that epochs wait for, as [Problems] names them.
const (
	CreateRecord  = "create a record"
	FindRecord    = "look for the newest record"
	PutSegment    = "put a segment"
	ReadTable     = "read a table"
	RestoreVnodes = "restore vnodes"
	PrepareVnodes = "load vnodes that are to move here"
)

// Lasting returns the error of an operation that has failed or been slow for at least a time; nil if none of these has.
func (t *Problems) Lasting(d time.Duration, operations ...string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, doing := range operations {
		for _, p := range []*recorded{t.now[doing], t.now[waitTo+doing]} {
			if p != nil && time.Since(p.Since) >= d {
				return fmt.Errorf("%s: %w", doing, p.Err)
			}
		}
	}
	return nil
}
