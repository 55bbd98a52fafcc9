//go:build slow

package bed_test

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// In a reversible schedule, version 1 gives cards a field, and adds the kind Voucher. Version 0 punches
// the same cards without knowing either. A field that both know says what the new ones must hold.

const (
	cards   = 3
	punches = 60
)

type (
	// Punches is all that version 0 knows of a [Card].
	Punches struct{ All, WithBonus tally }
	// Card is that of the later versions.
	Card struct {
		Punches
		Bonus, Ripe tally
	}
	// Voucher gets each bonus of the card with its id.
	Voucher struct{ Bonus tally }

	// Punching is the command punch, for the card of any version.
	Punching[C any] struct{ N uint64 }
	punch           struct{ Punching[Card] }
	ripen           struct{ N uint64 }
	redeem          struct{ N uint64 }
	punchable       interface{ punch(*entity.Turn, fact) }
)

// firstEdition has the kinds of version 0.
func firstEdition() edition {
	type Card struct{ Punches }
	type kinds struct {
		Order     *Order
		Stock     *Stock
		Account   *Account
		Journey   *Journey
		Till      *Till
		Insurance *Insurance
		Card      *Card
		Rack      *Rack
	}
	type punch struct{ Punching[Card] }
	event := func(f fact) entity.Event { return entity.Telling[Card](cardOf(f), punch{Punching[Card]{f.ID}}) }
	return edition{newShopApp[kinds], []entity.Part{entity.Applies[punch]()}, event}
}

func laterEdition() edition {
	parts := []entity.Part{entity.Applies[punch](), entity.Applies[ripen](), entity.Applies[redeem]()}
	event := func(f fact) entity.Event { return entity.Telling[Card](cardOf(f), punch{Punching[Card]{f.ID}}) }
	return edition{newShopApp[shopKinds], parts, event}
}

// edition is what depends on the kinds of a version.
type edition struct {
	app   func(*clerk, []entity.Part, []sheaf.Outlet) shopApp
	parts []entity.Part
	punch func(fact) entity.Event
}

func (c *clerk) edition() edition {
	if c.r.reversible && c.settings.version == 0 {
		return firstEdition()
	}
	return laterEdition()
}

func cardOf(f fact) string { return fmt.Sprint(f.ID % cards) }

func (c Punching[C]) Apply(t *entity.Turn, card *C) error {
	any(card).(punchable).punch(t, fact{ID: c.N})
	return nil
}

func (p *Punches) punch(_ *entity.Turn, f fact) { p.All.add(f) }

func (c *Card) punch(t *entity.Turn, f fact) {
	c.All.add(f)
	c.WithBonus.add(f)
	c.Bonus.add(f)
	entity.Send(t, t.ID(), redeem{f.ID})
	entity.SendAfter(t, time.Duration(f.ID%4)*time.Second, t.ID(), ripen{f.ID})
}

func (c ripen) Apply(_ *entity.Turn, card *Card) error {
	card.Ripe.add(fact{ID: c.N})
	return nil
}

func (c redeem) Apply(_ *entity.Turn, v *Voucher) error {
	v.Bonus.add(fact{ID: c.N})
	return nil
}

func (r *pipeline) compareCards(all *shopStates) error {
	if !r.reversible {
		return nil
	}
	want := map[string][]fact{}
	for _, f := range numbered(punches) {
		want[cardOf(f)] = append(want[cardOf(f)], f)
	}
	for id, facts := range want {
		var redeemed tally
		if s, _ := all.Get(entity.Key[Voucher](id)); s.Of.Voucher != nil {
			redeemed = s.Of.Voucher.Bonus
		}
		s, _ := all.Get(entity.Key[Card](id))
		if c := s.Of.Card; c == nil || *c != (Card{Punches{tallyOf(facts...), redeemed}, redeemed, redeemed}) {
			return fmt.Errorf("card %s is %+v, with %+v, and its voucher has %+v", id, c, s.Pending, redeemed)
		}
	}
	return nil
}
