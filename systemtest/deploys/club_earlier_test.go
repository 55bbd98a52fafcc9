//go:build slow

package deploys

import (
	"context"
	"errors"
	"slices"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// Version 1 of a club. Version 2 has types of the same names, and so is in the other package of tests.
type (
	Club struct {
		Member *Member
		Tour   *Tour
		Season *Season
	}
	Member struct {
		Visits int
		Home   *Place
		Places map[string]Place
		Items  []Item
	}
	Place struct{ City string }
	Tour  struct {
		Saga saga.State
		Log  string
	}
	Season struct {
		Saga saga.State
		Log  string
	}

	Edit struct{ Does string }
	Give struct{ Item Item }
	Mail struct{}
)

type Item struct {
	sheaf.Unknown
	Name string
}

func (c Edit) Apply(t *entity.Turn, m *Member) error {
	m.Visits++
	switch c.Does {
	case "refuse":
		*m = Member{}
		return errors.New("refused")
	case "reverse":
		slices.Reverse(m.Items)
	case "give":
		entity.Send(t, "dora", Give{m.Items[0]})
	case "move out":
		m.Home = nil
		delete(m.Places, "work")
	case "move in":
		m.Home = &Place{"Rome"}
		m.Places["work"] = *m.Home
	case "delete":
		entity.SendAfter(t, 1e15, "nobody", Edit{}) // so its key stays
		t.Delete()
	}
	return nil
}

func (c Give) Apply(_ *entity.Turn, m *Member) error {
	m.Items = append(m.Items, c.Item)
	return nil
}

func (Mail) Done(*entity.Turn, *Member, struct{}, error) {}

func Book(_ context.Context, _ string, t *Tour) error {
	t.Log += "booked by 1"
	return nil
}

func NewClub(parts ...entity.Part) sheaf.App[string, entity.Event, entity.State[Club]] {
	a := entity.NewApp[Club]("club", append(parts, entity.Applies[Edit](), entity.Applies[Give]())...)
	a.Version = 1
	return a
}
