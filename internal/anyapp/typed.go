package anyapp

import (
	"context"

	"github.com/sheaf-go/sheaf/actors"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/engine/feed"
	"github.com/sheaf-go/sheaf/internal/engine/ingest"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/upgrade"
	"github.com/sheaf-go/sheaf/merger"
)

// Typed has the steps of opening an app that need its types.
type Typed interface {
	// StateFaults and EventFaults list the parts of a type that its codec would lose.
	StateFaults() []codec.TypeFault
	EventFaults() []codec.TypeFault
	HasOwnStateCodec() bool
	HasOwnEventCodec() bool
	HidesRows() bool
	// Folds reports whether the Fold of an outlet takes the app's keys and states.
	Folds(fold any) bool
	// SetCodecs sets those that the app leaves out. The app must be valid.
	SetCodecs() (states, events Codec)

	// MigrateEntities sets the Migrate of the extension, and reports whether there is one.
	MigrateEntities(stored upgrade.Stored, rec *ledger.Record) (_ inside.Changes, migrates bool, err error)
	// Judge returns the judge of the values of a version, whose states the app keeps or converts.
	Judge(version int, keeps bool) deploy.Judge
	// TryHolder runs the command that holds an encoded state, without effects.
	TryHolder(x *inside.Trial, state []byte) error
	// MigrateBy sets a Migrate that takes steps.
	MigrateBy(chain upgrade.Chain)

	NewCallRunner() inside.CallRunner
	// EachCopy gives found the entities that hold copies, with a description. It does not scan another app.
	EachCopy(ctx context.Context, scan func(context.Context, any) error, found func(key any, what string)) error
	// Adapt returns the app for the engine, with its final outputs and settings.
	Adapt(outputs []merger.Outlet, settings extension.Settings) actors.App
	// Source returns a sheaf.Source that decodes messages with a func([]byte, *E) error, or if that is
	// nil, with the codec of the events.
	Source(from feed.Messages, decode any) ingest.Log
}
