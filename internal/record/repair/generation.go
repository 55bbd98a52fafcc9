package repair

import (
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// raiseGeneration precedes the removal of a source, so that the next one with its name does not
// repeat the ids of its calls. Only entities make calls.
func raiseGeneration(n *backend.Record, source string) {
	if n.Identity.Format < steer.GenerationFormat || !codec.HasEnvelope(n.Identity.StateShape) {
		return
	}
	logs := map[string]string{}
	for _, s := range n.Assignment.Sources {
		logs[s.Source] = s.Log
	}
	for _, c := range n.Cuts {
		logs[c.Source] = c.Log
	}
	var inUse []steer.LogID
	for _, name := range slices.Sorted(maps.Keys(logs)) {
		if name != source {
			inUse = append(inUse, steer.LogIDOf(name, logs[name]))
		}
	}
	steer.Of(n).Generations.Raise(steer.LogIDOf(source, logs[source]), inUse)
}
