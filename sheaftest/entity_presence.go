package sheaftest

import (
	"strconv"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// Join is [Entity.Run] for the method Join of a visit. Unless that refuses, the entity then has a presence with the
// returned id. Nothing connects: test resuming and the values of peers in a [Cluster].
func (e *Entity[S]) Join(visit entity.Visit[S]) (id string, did Effects, err error) {
	e.t.Helper()
	e.joins++
	id = "presence" + strconv.Itoa(e.joins)
	did, err = e.run(inside.Cue{Presence: &inside.Presence{ID: id, Visit: visit}, NoSteps: true}, nil, "")
	if err != nil {
		return "", did, err
	}
	return id, did, nil
}

// Leave ends a presence, and runs its method Leave. Also call it for each id in [Effects].Ended.
func (e *Entity[S]) Leave(id string) Effects {
	e.t.Helper()
	did, err := e.run(inside.Cue{Presence: &inside.Presence{ID: id}, NoSteps: true}, nil, "")
	if err != nil {
		e.t.Fatalf("the method Leave of %s is refused: %v", id, err)
	}
	return did
}
