//go:build slow

package deploys_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// InCents and InEuros have the fields of later versions of the command Circle, which end the circle.
type (
	InCents  struct{ Cents int }
	InEuros  struct{ Euros int }
	circleV1 = Circle
)

func (c InCents) Apply(t *entity.Turn, a *Account) error { return payIn(c).Apply(t, a) }
func (c InEuros) Apply(t *entity.Turn, a *Account) error { return payIn{100 * c.Euros}.Apply(t, a) }

func circleInCents() (command, step entity.Part) {
	type Circle struct{ InCents }
	convert := func(c circleV1) Circle { return Circle{InCents{100 * c.Euros}} }
	return entity.Applies[Circle](), entity.MigrateFrom[Circle](1, convert)
}

func circleWithoutUnused() entity.Part {
	type Circle struct{ InEuros }
	return entity.Applies[Circle]()
}

func TestCommandsInFlightAreJudgedByTheirValues(t *testing.T) {
	retyped, step := circleInCents()
	for name, sound := range map[string]app{"step": shop(2, retyped, step), "unused": shop(2, circleWithoutUnused())} {
		for _, journal := range []bool{false, true} {
			t.Run(fmt.Sprint(name, journal), func(t *testing.T) {
				onSite(t, func(_ *testing.T, s *site) {
					cfg := s.alone()
					cfg.State.Journal = journal
					in := s.open(cfg, shop(1, entity.Applies[Circle](), entity.Applies[bonus]()))
					s.tell(in, pay(), entity.Telling("ann", Circle{Euros: 3}))
					crash(in)
					pass(time.Second)

					s.refuses(cfg, shop(2), "(Account.Circle) is gone")
					s.refuses(cfg, shop(2, retyped), "entity.MigrateFrom[Circle](1")
					in = s.open(cfg, sound)
					pass(3 * time.Second)
					s.wantCents(in, 301)
				})
			})
		}
	}
}

func TestRolloutTakesAChangedCommandOnlyWithItsStep(t *testing.T) {
	onSite(t, func(_ *testing.T, s *site) {
		retyped, step := circleInCents()
		members := make([]*instance, 3)
		paying := func(n int) { s.tell(members[n], pay()) }
		s.roll(members, shop(1, entity.Applies[Circle](), entity.Applies[bonus]()), paying)
		s.refuses(s.member(3), shop(2, retyped), "close all members first")
		s.roll(members, shop(2, retyped, step), paying)
		s.wantCents(members[0], 6)
	})
}

func TestStepIsRetiredDrainsAndIsRemovedInARollout(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		members, without := make([]*instance, 3), shop(3, trips(step("flight")))
		paying := func(n int) { s.tell(members[n], pay()) }
		s.roll(members, shop(1, trips(step("flight"), step("fax"))), paying)
		s.refuses(s.member(3), without, `step "fax" of the saga Trip is gone or changed, and was not retired`)
		s.tell(members[0], entity.Telling("old", saga.Start[Trip]{}))

		s.roll(members, shop(2, trips(
			step("flight"),
			step("fax").Retired(),
		)), paying)
		s.tell(members[0], entity.Telling("new", saga.Start[Trip]{}))
		s.refuses(s.member(3), without, `the saga "Trip/old" needs it`)
		want(t, "the steps of the old trip", s.approve(members[0], "old"), "flightfax")

		s.roll(members, without, paying)
		want(t, "the steps of the new trip", s.approve(members[0], "new"), "flight")
	})
}

func TestDraftOfASagaIsMigrated(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.run(shop(1, trips(), entity.Applies[draft](), entity.Applies[bonus]()), entity.Telling("1", draft{}))
		edit := entity.MigrateFrom[Trip](1, func(old Trip) Trip { return Trip{old.Saga, old.Steps + "ed"} })
		trip, err := entity.Get[Trip](s.context(), s.open(s.alone(), shop(2, trips(), entity.Applies[draft](), edit)), "1")
		want(t, "the draft", fmt.Sprint(trip.Steps, err), "drafted<nil>")
	})
}

func TestNoReleaseMovesAnEntityToAnotherKind(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		s.run(shop(1), pay())
		type Wallet Account
		type renamed struct {
			Wallet *Wallet `cbor:"Account"`
			Trip   *Trip
		}
		next := entity.NewApp[renamed]("shop")
		next.Version = 2
		_, err := sheaf.Open(s.context(), s.alone(), next)
		wantText(t, err, "the kind Account would become one of the kind Wallet")
		want(t, "it is a TypeError", errors.As(err, new(*backend.TypeError)), true)

		backups := backend.Local(t.TempDir())
		_, err = sheaf.Backup(s.context(), s.alone().State, backups, sheaf.BackupOptions{})
		must(t, err)
		v, err := sheaf.CheckBackup(s.context(), backups, 0, next)
		must(t, err)
		wantText(t, v.Refusal, `key "Account/ann"`)
	})
}
