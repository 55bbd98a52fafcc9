package sheaftest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/vnode"
)

// subject is the app under test with its default codecs. Its methods turn panics of the app into errors.
type subject[K sheaf.Key, E, S any] struct {
	sheaf.App[K, E, S]
}

func subjectOf[K sheaf.Key, E, S any](app sheaf.App[K, E, S]) subject[K, E, S] {
	if app.StateCodec == nil {
		app.StateCodec = vnode.DefaultCodec[S]()
	}
	if app.RejectTo != nil && app.DeadLetter == nil {
		app.DeadLetter = func(sheaf.Rejected[E]) {} // the app expects rejections
	}
	return subject[K, E, S]{app}
}

// events returns the codec of the events.
func (a subject[K, E, S]) events() sheaf.Codec[E] {
	if a.EventCodec == nil {
		return vnode.DefaultCodec[E]()
	}
	return a.EventCodec
}

// tooFarAhead reports whether MaxAhead rejects an event.
func (a subject[K, E, S]) tooFarAhead(e E) bool {
	return a.MaxAhead > 0 && safely.Do("TimeOf", func() error {
		if time.Until(a.TimeOf(e)) > a.MaxAhead {
			return sheaf.ErrFuture
		}
		return nil
	}) != nil
}

// keys returns the different keys of an event.
func (a subject[K, E, S]) keys(e E) (keys []K, err error) {
	if a.KeysOf == nil {
		err = safely.Do("KeyOf", func() error {
			keys = []K{a.KeyOf(e)}
			return nil
		})
		return keys, err
	}
	err = safely.Do("KeysOf", func() error {
		for _, k := range a.KeysOf(nil, e) {
			if !slices.Contains(keys, k) {
				keys = append(keys, k)
			}
		}
		return nil
	})
	return keys, err
}

// evicting makes all states leave the memory at every seal, as any may with the setting state.memory. An app with a result cannot have that.
func (a subject[K, E, S]) evicting(ctx context.Context, cfg *sheaf.Config) context.Context {
	if len(a.outputs()) < len(a.Outputs) {
		return ctx
	}
	cfg.State.Memory = 1 << 40 // so no sender waits
	return storehook.WithTables(ctx, storehook.Tables{Tuning: cold.Tuning{Keys: -1}})
}

// outputs returns the names of the outputs to which updates emit.
func (a subject[K, E, S]) outputs() (names []string) {
	for _, o := range a.Outputs {
		if o.Fold == nil {
			names = append(names, o.Name)
		}
	}
	return names
}

func (a subject[K, E, S]) encode(s *S) (string, error) { return encode("state", a.StateCodec, s) }

func (a subject[K, E, S]) decode(b string) (*S, error) { return decode("state", a.StateCodec, b) }

// show returns an encoded state as text.
func (a subject[K, E, S]) show(b string) string {
	if b == "" {
		return "nothing"
	}
	s, err := a.decode(b)
	if err != nil {
		return fmt.Sprintf("%x", b)
	}
	return fmt.Sprintf("%+v", *s)
}

func encode[T any](what string, c sheaf.Codec[T], v *T) (string, error) {
	var b []byte
	err := safely.Do("the encoder of "+what+"s", func() (err error) {
		b, err = c.Append(nil, v)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("encode the %s: %w", what, err) // printing a value with a cycle would overflow the stack
	}
	return string(b), nil
}

func decode[T any](what string, c sheaf.Codec[T], b string) (*T, error) {
	v := new(T)
	err := safely.Do("the decoder of "+what+"s", func() error { return c.Decode([]byte(b), v) })
	if err != nil {
		return nil, fmt.Errorf("decode the %s %x: %w", what, b, err)
	}
	return v, nil
}
