package anyapp

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// This file says how a store and the other members of a cluster know an app.

// Identity returns the description of the app that its store keeps.
func (a *App) Identity(state backend.Config) ledger.Identity {
	return ledger.Identity{
		StateShape: a.States.Legend + a.States.Shape, AppVersion: a.Version,
		Capacity: state.Capacity(), App: a.Name, Cluster: state.Cluster.WithDefaults().Name,
		KeyCodec: a.KeyCodec, StateCodec: a.States.ID,
	}
}

// Program returns what the members and the store compare of the app.
func (a *App) Program(id ledger.Identity) ledger.Program {
	p := ledger.Program{
		AppVersion: id.AppVersion, StateShape: id.StateShape, Migrates: a.Has.Migrate, Outputs: a.outputs(),
		Wakes: a.Has.Wake, Sends: a.Sends, EventShape: a.Events.Shape,
	}
	p.Traits = layout.Traits{Reversible: a.Reversible, Commands: a.Events.Commands}
	return p
}

// outputs returns the outputs as a record names them, sorted by name.
func (a *App) outputs() []ledger.Output {
	var all []ledger.Output
	for _, o := range a.Outputs {
		named := ledger.Output{Name: o.Name, Shape: o.Shape, Result: o.Fold != nil}
		if o.Feed {
			named.Feed.Log = layout.FeedLog
		}
		all = append(all, named)
	}
	slices.SortStableFunc(all, func(x, y ledger.Output) int { return strings.Compare(x.Name, y.Name) })
	return all
}

// ID identifies an app and its codecs to the other instances of a cluster.
func (a *App) ID() string {
	return fmt.Sprintf("%s key=%s codecs=%s,%s",
		a.Name, a.KeyCodec, a.States.ID, a.Events.ID)
}

// Types identifies the types of an app to the instances of the same version, and the fields of its events to the
// others. Instances exchange states and events, and a field that one instance does not know would be lost without
// an error.
func (a *App) Types() (types, events string) {
	events = codec.ShortShape(a.Events.Shape, typeID(a.Events), maxShape)
	return fmt.Sprintf("version=%d state=%s event=%s",
		a.Version, typeID(a.States), typeID(a.Events)), events
}

// OutputsID identifies outputs by their names, and the types of their messages by digests.
func OutputsID(program ledger.Program) string {
	all := []string{}
	if program.Sends {
		all = append(all, layout.Sent)
	}
	for _, o := range program.Outputs {
		sum := sha256.Sum256([]byte(o.Shape))
		kind := ""
		if o.Result {
			kind = "result "
		} else if o.Feeds() {
			kind = "feed "
		}
		all = append(all, fmt.Sprintf("%s%s/%x", kind, o.Name, sum[:4]))
	}
	return fmt.Sprint(all)
}

// maxShape is how many bytes of a description instances exchange when they connect.
const maxShape = 4 << 10

// typeID identifies a codec by its id, and the encoded type by a digest.
func typeID(c Codec) string {
	if c.Shape == "" {
		return c.ID
	}
	sum := sha256.Sum256([]byte(c.Shape))
	return fmt.Sprintf("%s/%x", c.ID, sum[:4])
}
