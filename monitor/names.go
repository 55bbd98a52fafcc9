package monitor

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
)

// keyOf returns the key of the one entity that a key or a bare id names.
func (es *entities) keyOf(ctx context.Context, text string) (string, error) {
	key, err := parseKey(text)
	if err != nil {
		return "", err
	}
	key, err = agenda.KeyOf(key, es.kinds(), func(key string) (bool, error) {
		encoded, _, err := es.get(ctx, key)
		return encoded != nil, err
	})
	if _, ambiguous := errors.AsType[*agenda.AmbiguousError](err); ambiguous {
		return "", refuse(http.StatusConflict, "%v", err)
	}
	return key, err
}

// keyOfAction returns the key of the entity that remembers an action.
func (es *entities) keyOfAction(ctx context.Context, x explain.Action) (string, error) {
	forManyCalls := []explain.Verb{explain.Pause, explain.Resume, explain.RetryAll, explain.FailAll}
	if slices.Contains(forManyCalls, x.Verb) {
		return parseKey(x.Key) // a repeat must find the same key, whichever entities exist by then
	}
	return es.keyOf(ctx, x.Key)
}
