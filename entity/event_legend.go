package entity

import (
	"reflect"
	"strings"
	"sync"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// commandLegends has a *commandLegend for each partName that an app of this process lists.
var commandLegends sync.Map //nolint:gochecknoglobals // MarshalJSON gets an event without its app

// commandLegend finds the protobuf messages in a command.
type commandLegend struct {
	goType reflect.Type
	since  int // before this version of the app, the command had another type
	legend *codec.Legend
}

// recordLegend lets the JSON of events show the messages in a command.
func (x *listed) recordLegend() {
	own := &commandLegend{goType: x.of.goType, since: x.steps.Reaches()}
	own.legend = codec.NewLegend(map[string]reflect.Type{codec.WholeValue: own.goType})
	recorded, _ := commandLegends.LoadOrStore(x.name, own)
	if other := recorded.(*commandLegend); other.goType != own.goType || other.since != own.since {
		commandLegends.Store(x.name, &commandLegend{}) // two apps share the name, so the messages stay bytes
	}
}

// shownBody returns the body of a command for a key, with its messages expanded if their types are known.
func (e *encoded) shownBody(key string) []byte {
	kind, _, _ := strings.Cut(key, "/")
	recorded, _ := commandLegends.Load(partName{kind, e.name})
	c, known := recorded.(*commandLegend)
	if !known || e.Version != pending.NoVersion && e.Version.Version() < c.since {
		return e.body
	}
	return c.legend.Expand(codec.WholeValue, e.body)
}
