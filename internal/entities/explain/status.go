package explain

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// Statuses returns all that [App.Status] can return.
func Statuses() []string {
	return []string{running, undoing, "done", undone, abandoned, "waiting", "idle", "absent"}
}

// Status returns that of an entity's [Summary], except that it is never "stuck": only the coordinator
// knows that for certain. A census asks for that of each entity, so it decodes far less than [App.Read].
func (a *App) Status(key, encoded []byte) (string, error) {
	p, err := scan.PendingIn(string(key), encoded)
	if err != nil {
		return "", err
	}
	w := work.Of(p)
	if w.IsHeld() || w.HasDrafts() || len(w.In(work.Queue)) > 0 || postponedIn(w) > 0 {
		return "waiting", nil
	}

	kind := storedKind(encoded)
	if kind == nil {
		return "absent", nil
	}
	if path := a.sagaPath(key, kind); path != nil {
		saga, err := a.sagaAt(encoded, path)
		if err != nil {
			return "", fmt.Errorf("decode the state of %q: %w", key, err)
		}
		if saga.Status != "" {
			return Visible(saga.status()), nil
		}
	}

	if w.IsEmpty() {
		return "idle", nil
	}
	return "waiting", nil
}

// storedKind returns the name under which a state holds its kind, which a tag may have changed; nil
// if it holds none.
func storedKind(encoded []byte) []byte {
	for name := range codec.Fields(codec.FieldAt(encoded, "Of")) {
		return name
	}
	return nil
}

// sagaPath returns the fields that lead to the saga.State of an entity with a stored kind; nil if it is no saga.
func (a *App) sagaPath(key, kind []byte) []string {
	toStatus := a.statuses[string(kind)]
	if toStatus == nil || !a.IsSaga(string(key)) {
		return nil
	}
	return toStatus[:len(toStatus)-1]
}

// sagaAt returns the zero value if a state has nothing at a path.
func (a *App) sagaAt(encoded []byte, path []string) (saga sagaState, err error) {
	if stored := codec.FieldAt(encoded, path...); stored != nil {
		err = a.sagas.Decode(stored, &saga)
	}
	return saga, err
}
