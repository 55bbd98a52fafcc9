package faq_test

import (
	"errors"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// User is the old name of a kind, and Member the new name.
type (
	User   struct{ Points int }
	Member struct{ Points int }
)

type earn struct{ Points int }

func (c earn) Apply(_ *entity.Turn, u *User) error {
	u.Points += c.Points
	return nil
}

type handOver struct{}

func (handOver) Apply(t *entity.Turn, u *User) error {
	entity.Send(t, t.ID(), takeOver{Points: u.Points})
	t.Delete()
	return nil
}

type takeOver struct{ Points int }

// Apply adds to the state, so a repeated handOver, which finds the zero state, changes nothing.
func (c takeOver) Apply(_ *entity.Turn, m *Member) error {
	m.Points += c.Points
	return nil
}

// runRelease opens a version of an app on a store, and closes it after use has returned.
func runRelease[Kinds any](
	t *testing.T, state backend.Config, version int, parts []entity.Part,
	use func(*entity.Instance[Kinds]),
) error {
	t.Helper()
	app := entity.NewApp[Kinds]("club", parts...)
	app.Version = version
	in, err := sheaf.Open(limited(t), sheaf.Config{State: state}, app)
	if err != nil {
		return err
	}
	use(in)
	return errors.Join(in.Settle(limited(t)), in.Close(limited(t)))
}

// The name of a kind is a part of its keys, so each entity must be handed over. First deploy a
// release with both kinds, in which new work goes to Member. Then give every User a command that
// sends its state to the Member with its id, and deletes it. That ends its timers, so copy no
// entity.Timer, and let the Member set them again. If a User waits for a call, hand it over later.
// Last, close all members, and start a release without User and with a higher App.Version. Open
// refuses it if a User is left.
//
// Do not hand over a running saga. Start new sagas under the new name, and keep the old kind until
// its sagas have been removed.
func TestKindIsRenamedByHandingOver(t *testing.T) {
	type oldKinds struct{ User *User }
	type bothKinds struct {
		User   *User
		Member *Member
	}
	type newKinds struct{ Member *Member }
	state, ctx := backend.Local(t.TempDir()), limited(t)
	oldParts := []entity.Part{entity.Applies[earn]()}
	newParts := []entity.Part{entity.Applies[takeOver]()}
	bothParts := []entity.Part{oldParts[0], newParts[0], entity.Applies[handOver]()}

	err := runRelease(t, state, 1, oldParts, func(in *entity.Instance[oldKinds]) {
		wantError(t, entity.Tell(ctx, in, "ann", earn{Points: 7}), nil)
	})
	wantError(t, err, nil)

	err = runRelease(t, state, 2, newParts, func(*entity.Instance[newKinds]) {})
	equal(t, "the old kind is dropped too early, and Open fails", err != nil, true)

	err = runRelease(t, state, 2, bothParts, func(in *entity.Instance[bothKinds]) {
		wantError(t, entity.Tell(ctx, in, "ann", handOver{}), nil)
		wantError(t, entity.Tell(ctx, in, "ann", handOver{}), nil)
	})
	wantError(t, err, nil)

	err = runRelease(t, state, 3, newParts, func(in *entity.Instance[newKinds]) {
		ann, err := entity.Get[Member](ctx, in, "ann")
		wantError(t, err, nil)
		equal(t, "points", ann.Points, 7)
	})
	wantError(t, err, nil)
}
