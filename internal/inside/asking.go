package inside

import (
	"context"

	"github.com/sheaf-go/sheaf/internal/engine/ingest"
)

// Once is sheaf.Once.
type Once = ingest.Once

// Asker takes events of type E, and returns their answers encoded.
type Asker[E any] interface {
	Ask(ctx context.Context, e E, now bool) ([]byte, error)
	// AskAll calls outcome once for each event before it returns.
	AskAll(ctx context.Context, once Once, events []E, outcome func(i int, answer []byte, err error))
}

// Asked is a type that embeds an [AskerField].
type Asked[E any] interface{ asker() Asker[E] }

// AskerField is embedded in a producer and in the client of a bridge, so that both can be asked.
// It is no hidden.Value, since an instance embeds it beside its [PartsField].
type AskerField[E any] struct{ to Asker[E] }

// NewAskerField returns the field that holds an asker.
func NewAskerField[E any](to Asker[E]) AskerField[E] { return AskerField[E]{to} }

func (f *AskerField[E]) asker() Asker[E] { return f.to }

// AskerOf returns the asker that a value embeds.
func AskerOf[E any](a Asked[E]) Asker[E] { return a.asker() }

// Unanswered is [ingest.Unanswered] for the client of a bridge.
func Unanswered(ctx context.Context, err error) error { return ingest.Unanswered(ctx, err) }

// OnTaken is [ingest.OnTaken] for a bridge.
func OnTaken(ctx context.Context, taken func()) context.Context { return ingest.OnTaken(ctx, taken) }

// ForClients is [ingest.ForClients] for package web.
func ForClients(ctx context.Context) context.Context { return ingest.ForClients(ctx) }
