//go:build slow

package deploys_test

import (
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/saga"
)

// Version 2 of the club.
type (
	club struct {
		Member *Member
		Tour   *Tour
		Season *Season
		Locker *Locker
	}
	Member struct {
		Visits int
		Home   *place
		Places map[string]place
		Items  []item
		Limit  *int
		Log    []string
	}
	place struct{ City, Zip string }
	item  struct {
		sheaf.Unknown
		Name, Colour string
	}
	Locker struct{ Rented bool }
	Tour   struct {
		Saga        saga.State
		Log, Coupon string
	}
	Season struct {
		Saga saga.State
		Log  string
	}

	Edit    struct{ Does, Note string }
	Give    struct{ Item item }
	Mail    struct{ Text string }
	enrol   struct{}
	rent    struct{}
	welcome struct{}
	remark  struct{ Text string }
)

func enrolled() Member {
	return Member{
		Home: &place{"Bonn", "53111"}, Places: map[string]place{"work": {"Ulm", "89073"}, "gym": {"Hof", "95028"}},
		Items: []item{{Name: "cap", Colour: "red"}, {Name: "bag", Colour: "blue"}}, Limit: new(0),
	}
}

func (enrol) Apply(_ *entity.Turn, m *Member) error {
	*m = enrolled()
	return nil
}

func (rent) Apply(t *entity.Turn, l *Locker) error {
	l.Rented = true
	entity.SendAfter(t, time.Minute, "nobody", Edit{})
	return nil
}

func (welcome) Apply(t *entity.Turn, _ *Member) error {
	entity.SendAfter(t, time.Minute, t.ID(), remark{"timer"})
	entity.SendAfter(t, time.Minute, t.ID(), Edit{Note: "field"})
	entity.Call(t, Mail{"hello"})
	return entity.Repeat(t, "once", entity.Schedule{Every: time.Minute}, remark{"schedule"})
}

func (c remark) Apply(t *entity.Turn, m *Member) error {
	m.Log = append(m.Log, c.Text)
	if c.Text == "schedule" {
		t.StopRepeat("once")
	}
	return nil
}

func (c Edit) Apply(t *entity.Turn, m *Member) error { return remark{c.Note}.Apply(t, m) }
func (Give) Apply(*entity.Turn, *Member) error       { return nil }

func (Mail) Done(_ *entity.Turn, m *Member, _ struct{}, err error) {
	if err == nil {
		m.Log = append(m.Log, "call")
	}
}

func newClub(parts ...entity.Part) sheaf.App[string, entity.Event, entity.State[club]] {
	a := entity.NewApp[club]("club", append(parts, entity.Applies[Edit](), entity.Applies[Give](),
		entity.Applies[enrol](), entity.Applies[rent](), entity.Applies[welcome](), entity.Applies[remark]())...)
	a.Version = 2
	a.Reversible = true
	return a
}

// start opens a release, and gives it some events. With tables, it keeps no sealed state in memory.
func start[E, S any](s *site, cfg sheaf.Config, a sheaf.App[string, E, S], events ...E) *sheaf.Instance[string, E, S] {
	s.t.Helper()
	ctx := s.context()
	if cfg.State.Memory > 0 {
		ctx = storehook.WithTables(ctx, storehook.Tables{Tuning: cold.Tuning{Keys: -1}})
	}
	in, err := sheaf.Open(ctx, cfg, a)
	must(s.t, err)
	s.t.Cleanup(func() { crash(in) })
	for _, e := range events {
		_, err := sheaf.Ask[sheaf.Ignored](s.context(), in, e)
		must(s.t, err)
	}
	return in
}

func stateOf[S, U any](s *site, in *entity.Instance[U], id string) S {
	s.t.Helper()
	state, err := entity.Get[S](s.context(), in, id)
	must(s.t, err)
	return state
}
