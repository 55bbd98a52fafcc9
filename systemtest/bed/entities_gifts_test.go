//go:build slow

package bed_test

import "github.com/sheaf-go/sheaf/entity"

// Version 1 of the entities has a further source, of gifts. Some are a new command, and some an old
// one with a new optional field. While it is rolled out, the old owners take what they can read, and
// let the rest wait. The gifts of a stock stay in order.

const giftSource = "gifts"

type (
	// Packing is the command pack of version 0.
	Packing struct{ N uint64 }
	pack    struct {
		Packing
		Express bool
	}
	wrap struct{ N uint64 }
)

func giftParts(version int) []entity.Part {
	if version > 0 {
		return []entity.Part{entity.Applies[pack](), entity.Applies[wrap]()}
	}
	type pack struct{ Packing }
	return []entity.Part{entity.Applies[pack]()}
}

func giftOf(f fact) entity.Event {
	if f.ID%4 == 0 {
		return entity.Telling[Stock](stockOf(f.ID), wrap{f.ID})
	}
	return entity.Telling[Stock](stockOf(f.ID), pack{Packing{f.ID}, isExpress(f)})
}

func isExpress(f fact) bool { return f.ID%4 == 3 }

// withGift returns [Stock].Gifts after one more.
func withGift(gifts, n uint64, express bool) uint64 {
	if express {
		gifts++
	}
	return mix(gifts, n)
}

func (c Packing) Apply(_ *entity.Turn, s *Stock) error {
	s.Gifts = withGift(s.Gifts, c.N, false)
	return nil
}

func (c pack) Apply(_ *entity.Turn, s *Stock) error {
	s.Gifts = withGift(s.Gifts, c.N, c.Express)
	return nil
}

func (c wrap) Apply(_ *entity.Turn, s *Stock) error {
	s.Gifts = withGift(s.Gifts, c.N, false)
	return nil
}
