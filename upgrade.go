package sheaf

import (
	"context"
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
)

// FinalizeError names the instances that keep [Instance.Finalize] from raising the level.
//
//	struct {
//		OldMembers []string // members that run an older release
//		OldClients []string // connected clients that run an older release
//		Silent     []string // members that have not responded
//	}
//	func (e *FinalizeError) Error() string
type FinalizeError = api.FinalizeError

// ErrLevel says that a feature cannot be used before [Instance.Finalize].
var ErrLevel = api.ErrLevel

// Finalize raises the store to the level of this release, as the command sheaf finalize does. This release
// needs no such call: its first start raises the store, and no older release can run beside it or after it.
// Only a backup or a fork of an older epoch leads back to one.
//
// Any member may call Finalize, more than once, and whatever the setting state.level says. If a
// member or a connected client runs an older release, or a member does not respond, the error is a
// [*FinalizeError]. If ctx ends first, the level may rise nevertheless: [Status] shows it.
//
// The command reaches the members through the store, so even with --dry-run it needs write access
// and takes a few seconds. If no member responds within 15 s, or the store fails, its outcome is
// unknown: a member that has read the request may still raise the level when the store is back.
// Members of an older release do not see the request, so they cause that time-out too. Use the
// command of this release.
func (i *Instance[K, E, S]) Finalize(ctx context.Context) error {
	if err := i.in.Finalize(ctx); err != nil {
		return fmt.Errorf("finalize: %w", err)
	}
	return nil
}
