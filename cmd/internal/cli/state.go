package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
)

// State is an open state that another process may run meanwhile.
type State struct {
	Objects backend.Objects
	Ledger  *backend.Ledger
	Newest  *backend.Record
}

// Read opens a state while a function runs. It takes no lock.
func Read(ctx context.Context, config backend.Config, do func(*State) error) error {
	store, err := config.OpenReader(ctx)
	if err != nil {
		return err
	}
	return use(ctx, store, do)
}

// Write opens a state while a function runs. The function may write records, even if another process runs the state.
func Write(ctx context.Context, config backend.Config, do func(*State) error) error {
	store, err := config.OpenBeside(ctx)
	if err != nil {
		return err
	}
	return use(ctx, store, func(s *State) error {
		if err := s.Ledger.CheckEnd(ctx, s.Newest); err != nil { // a new record would take the place of a lost one, and hide the loss
			return err
		}
		err := do(s)
		_ = s.Ledger.Close(ctx) // an error costs only the hint at the newest record
		return err
	})
}

// use calls a function on a store, and closes the store.
func use(ctx context.Context, store *backend.Store, do func(*State) error) error {
	var err error
	s := &State{Objects: store.Objects()}
	if s.Ledger, s.Newest, err = backend.OpenReader(ctx, s.Objects); err != nil {
		err = fmt.Errorf("read state: %w", err)
	} else {
		err = do(s)
	}
	return errors.Join(err, store.Close())
}
