package codec

import (
	"reflect"
	"sync"
)

// memo keeps what a function has found out about each type. An app has many codecs whose types share
// their parts, and each Open or Check asks for the same again.
type memo[V any] struct {
	byType sync.Map // of reflect.Type to V
}

func (m *memo[V]) of(t reflect.Type, find func(reflect.Type) V) V {
	found, known := m.byType.Load(t)
	if !known {
		found, _ = m.byType.LoadOrStore(t, find(t))
	}
	return found.(V)
}

//nolint:gochecknoglobals // caches: a type never changes
var (
	knownRisks       memo[*riskTree]
	knownToHold      memo[bool] // see HoldsMessage
	knownToStore     memo[bool] // see StoresMessages
	knownLegendForms memo[*form]
)
