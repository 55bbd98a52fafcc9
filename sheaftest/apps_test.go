package sheaftest_test

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
)

// sale is an event.
type sale struct {
	Shop   string
	Goods  string
	Amount int64
	Tags   []string
}

// shop is the state of a shop.
type shop struct {
	Sales  int64
	Amount int64
	Most   int64
	Goods  map[string]int64
	Last   []string
}

// report is the result.
type report struct {
	Shops  int
	Amount int64
	Most   int64
	Goods  map[string]int64
}

type shops = sheaf.App[string, sale, shop]

var errReturned = errors.New("returned goods")

// good is an app that breaks no law.
func good() shops { return reporting((*report).add, (*report).merge) }

func (r *report) add(_ string, s *shop) {
	r.Shops++
	r.Amount += s.Amount
	r.Most = max(r.Most, s.Most)
	if r.Goods == nil {
		r.Goods = map[string]int64{}
	}
	for g, n := range s.Goods {
		r.Goods[g] += n
	}
}

func (r *report) merge(from report) {
	r.Shops += from.Shops
	r.Amount += from.Amount
	r.Most = max(r.Most, from.Most)
	if r.Goods == nil {
		r.Goods = from.Goods
		return
	}
	for g, n := range from.Goods {
		r.Goods[g] += n
	}
}

// reporting returns the good app with another report.
func reporting(fold func(*report, string, *shop), merge func(*report, report)) shops {
	return shops{
		Outputs: []sheaf.Outlet{sheaf.NewResult("report", fold, merge).To(nil)},

		Name:  "shops",
		KeyOf: func(s sale) string { return s.Shop },
		Update: func(turn *sheaf.Turn, s *shop, e sale) error {
			switch {
			case e.Goods == "nothing":
				return errReturned
			case e.Goods == "closing":
				turn.Delete()
				return nil
			case e.Goods == "bomb":
				s.Sales = -1
				panic("a bomb")
			}
			if s.Goods == nil {
				s.Goods = map[string]int64{}
			}
			s.Sales++
			s.Amount += e.Amount
			s.Most = max(s.Most, e.Amount)
			s.Goods[e.Goods]++
			s.Last = e.Tags
			return nil
		},
		DeadLetter: func(sheaf.Rejected[sale]) {},
	}
}

// sell draws a random sale.
func sell(r *rand.Rand) sale {
	goods := []string{"apples", "bread", "cheese", "dates"}[r.IntN(4)]
	switch n := r.IntN(100); {
	case n < 6:
		goods = "nothing"
	case n < 12:
		goods = "closing"
	}
	return sale{
		Shop: fmt.Sprint("shop ", r.IntN(5)), Goods: goods,
		Amount: r.Int64N(100), Tags: slices.Repeat([]string{"tag"}, r.IntN(3)),
	}
}

// sales draws sales. Some of them are bombs, which break the law that updates do not panic; Simulate passes these
// events to the app's DeadLetter.
func sales(n int) []sale {
	out := make([]sale, n)
	for i := range out {
		if out[i] = sell(rand.New(rand.NewPCG(99, uint64(i)))); i%100 == 40 {
			out[i].Goods = "bomb"
		}
	}
	return out
}

// changed returns the good app after one change that breaks it.
func changed(change func(*shops)) shops {
	a := good()
	change(&a)
	return a
}

// after returns the good app with an additional step after each successful update.
func after(more func(s *shop, e *sale) error) shops {
	return changed(func(a *shops) {
		update := a.Update
		a.Update = func(turn *sheaf.Turn, s *shop, e sale) error {
			if err := update(turn, s, e); err != nil {
				return err
			}
			return more(s, &e)
		}
	})
}

func onTime() shops {
	return after(func(s *shop, _ *sale) error { s.Most += int64(time.Now().Day()); return nil })
}

func onGlobal() shops {
	var calls atomic.Int64
	return after(func(s *shop, _ *sale) error { s.Amount += calls.Add(1); return nil })
}

// mutatesThenFails breaks its promise to check first.
func mutatesThenFails() shops {
	app := after(func(s *shop, e *sale) error {
		if e.Amount > 70 {
			return errors.New("too much")
		}
		return nil
	})
	app.ChecksFirst = true
	return app
}

func firstMerge() shops {
	return reporting((*report).add, func(into *report, from report) {
		if into.Shops == 0 {
			*into = from
		}
	})
}

// lossy returns the good app with a codec that loses a field.
func lossy() shops {
	return changed(func(a *shops) { a.StateCodec = lossyCodec{sheaf.CBOR[shop]()} })
}

type lossyCodec struct{ sheaf.Codec[shop] }

func (c lossyCodec) Append(dst []byte, s *shop) ([]byte, error) {
	less := *s
	less.Most = 0
	return c.Codec.Append(dst, &less)
}

// lossyEvents loses a field of events.
type lossyEvents struct{ sheaf.Codec[sale] }

func (c lossyEvents) Append(dst []byte, e *sale) ([]byte, error) {
	less := *e
	less.Amount = 0
	return c.Codec.Append(dst, &less)
}

// hidden is a state with a field that encoders ignore.
type hidden struct {
	Seen int64
	seen int64
}

func hiding() sheaf.App[string, sale, hidden] {
	return sheaf.App[string, sale, hidden]{
		Name:   "hiding",
		KeyOf:  func(s sale) string { return s.Shop },
		Update: func(_ *sheaf.Turn, s *hidden, e sale) error { s.Seen++; s.seen++; return nil },
	}
}

// roomy is a state with a field that no event sets.
type roomy struct {
	Seen int64
	More any
}

func unfilled() sheaf.App[string, sale, roomy] {
	return sheaf.App[string, sale, roomy]{
		Name:   "unfilled",
		KeyOf:  func(s sale) string { return s.Shop },
		Update: func(_ *sheaf.Turn, s *roomy, _ sale) error { s.Seen++; return nil },
	}
}

// cached is a state with a field that encoders and Equal ignore, but that an update reads.
type cached struct {
	Seen int64
	warm bool
}

func (c cached) Equal(o cached) bool { return c.Seen == o.Seen }

// seenCodec is a codec of the app's own. Only a run can show the fields that it ignores.
type seenCodec struct{ sheaf.Codec[cached] }

func lazy() sheaf.App[string, sale, cached] {
	return sheaf.App[string, sale, cached]{
		StateCodec: seenCodec{sheaf.CBOR[cached]()},

		Name:  "lazy",
		KeyOf: func(s sale) string { return s.Shop },
		Update: func(_ *sheaf.Turn, s *cached, _ sale) error {
			if s.Seen++; !s.warm {
				s.Seen, s.warm = s.Seen+100, true
			}
			return nil
		},
	}
}

// inventory is a state whose empty map becomes nil after a restart.
type inventory struct {
	Seen  int64
	Goods map[string]int64 `json:",omitempty"`
}

// inventoryCodec turns an empty map into nil, which the default codec does not.
type inventoryCodec struct{}

func (inventoryCodec) ID() string                            { return "shelf" }
func (inventoryCodec) Decode(src []byte, s *inventory) error { return json.Unmarshal(src, s) }

func (inventoryCodec) Append(dst []byte, s *inventory) ([]byte, error) {
	data, err := json.Marshal(s)
	return append(dst, data...), err
}

// inventories returns an app that writes to a map. The function make must create the map.
func inventories(make func(*sheaf.Turn, *inventory)) sheaf.App[string, sale, inventory] {
	return sheaf.App[string, sale, inventory]{
		Name:       "shelves",
		StateCodec: inventoryCodec{},
		KeyOf:      func(s sale) string { return s.Shop },
		Update: func(turn *sheaf.Turn, s *inventory, e sale) error {
			make(turn, s)
			if s.Seen++; e.Amount > 20 {
				s.Goods[e.Goods] += e.Amount
			}
			return nil
		},
	}
}

func neverMade(*sheaf.Turn, *inventory) {}

func madeOnce(turn *sheaf.Turn, s *inventory) {
	if !turn.Existed() {
		s.Goods = map[string]int64{}
	}
}

// mapCodec encodes a map in its random order of iteration.
type mapCodec struct{}

func (mapCodec) ID() string { return "map" }

func (mapCodec) Append(dst []byte, m *map[string]int64) ([]byte, error) {
	for k, v := range *m {
		dst = append(dst, byte(len(k)))
		dst = binary.BigEndian.AppendUint64(append(dst, k...), uint64(v))
	}
	return dst, nil
}

func (mapCodec) Decode(src []byte, m *map[string]int64) error {
	for *m = map[string]int64{}; len(src) > 0; {
		n := int(src[0])
		(*m)[string(src[1:1+n])] = int64(binary.BigEndian.Uint64(src[1+n:]))
		src = src[9+n:]
	}
	return nil
}

func unordered() sheaf.App[string, sale, map[string]int64] {
	return sheaf.App[string, sale, map[string]int64]{
		Name:  "unordered",
		KeyOf: func(s sale) string { return s.Shop },
		Update: func(_ *sheaf.Turn, s *map[string]int64, e sale) error {
			if *s == nil {
				*s = map[string]int64{}
			}
			(*s)[e.Goods]++
			return nil
		},
		StateCodec: mapCodec{},
	}
}

// rawCodec stores the bytes that it decodes, as a copy or not.
type rawCodec struct{ copies, appends bool }

func (rawCodec) ID() string { return "raw" }

func (c rawCodec) Append(dst []byte, b *[]byte) ([]byte, error) {
	if !c.appends {
		return slices.Clone(*b), nil
	}
	return append(dst, *b...), nil
}

func (c rawCodec) Decode(src []byte, b *[]byte) error {
	if *b = src; c.copies {
		*b = slices.Clone(src)
	}
	return nil
}

func raw(c rawCodec) sheaf.App[string, sale, []byte] {
	return sheaf.App[string, sale, []byte]{
		Name:       "raw",
		KeyOf:      func(s sale) string { return s.Shop },
		Update:     func(_ *sheaf.Turn, s *[]byte, e sale) error { *s = append(*s, e.Goods...); return nil },
		StateCodec: c,
	}
}
