//go:build slow

package deploys_test

import (
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// drawn is a state that points to a value of a drawn type.
type drawn struct{ Value any }

// drawnCodec is the default codec of such a type.
type drawnCodec struct {
	*codec.CBOR[drawn]
	typ    reflect.Type
	values *codec.Untyped
}

func codecOf(t reflect.Type) drawnCodec {
	return drawnCodec{codec.New[drawn](), t, codec.NewUntyped(t)}
}

func (c drawnCodec) Shape() (string, []codec.TypeFault) { return codec.Shape(c.typ) }

func (c drawnCodec) Append(dst []byte, v *drawn) ([]byte, error) {
	if v.Value == nil {
		return c.values.Append(dst, reflect.New(c.typ).UnsafePointer())
	}
	return c.values.Append(dst, reflect.ValueOf(v.Value).UnsafePointer())
}

func (c drawnCodec) Decode(src []byte, v *drawn) error {
	value := reflect.New(c.typ)
	v.Value = value.Interface()
	return c.values.Decode(src, value.UnsafePointer())
}

func draw(t reflect.Type, seed int, gaps bool) drawn {
	v := reflect.New(t)
	newDice(seed).fill(v.Elem(), gaps, 0)
	return drawn{v.Interface()}
}

func (v drawn) edited(older reflect.Type) drawn {
	edit(reflect.ValueOf(v.Value).Elem(), older)
	return v
}

func recode(t *testing.T, v drawn, from, to drawnCodec) (read drawn, err error) {
	t.Helper()
	data, err := from.Append(nil, &v)
	must(t, err)
	err = to.Decode(data, &read)
	return read, err
}

func TestValuesSurviveTheWayBackExactlyIfNothingIsUnkeepable(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	changed := map[bool]int{}
	for seed := range 800 {
		c := newDice(seed).state()
		older, newer := codecOf(c.older), codecOf(c.newer)
		survives := func(v drawn) bool {
			back, err := recode(t, v, newer, older)
			if err != nil {
				return false
			}
			forth, err := recode(t, back.edited(c.older), older, newer)
			return err == nil && reflect.DeepEqual(forth, v.edited(c.older))
		}
		was, _ := older.Shape()
		is, _ := newer.Shape()
		lost := codec.Unkeepable(was, is)
		if survives(draw(c.newer, seed, false)) != (lost == nil) || lost == nil && !survives(draw(c.newer, seed, true)) {
			t.Fatalf("seed %d:%vthe values contradict the verdict %q", seed, c, lost)
		}
		if was != is {
			changed[lost == nil]++
		}
	}
	want(t, fmt.Sprint("both verdicts are frequent: ", changed), min(changed[true], changed[false]) > 150, true)
}

// drawnRelease returns an app whose events all replace the state of one key.
func drawnRelease(version int, state reflect.Type, next func(drawn) drawn) sheaf.App[string, int, drawn] {
	return sheaf.App[string, int, drawn]{
		Name: "drawn", Version: version, Reversible: true, StateCodec: codecOf(state),
		KeyOf: func(int) string { return "key" },
		Update: func(_ *sheaf.Turn, s *drawn, _ int) error {
			*s = next(*s)
			return nil
		},
	}
}

// deploy runs a release for one event, unless it is refused. It fails the test if Check has said otherwise.
func (s *site) deploy(a sheaf.App[string, int, drawn]) sheaf.Verdict {
	s.t.Helper()
	verdict, err := sheaf.Check(s.context(), s.alone(), a)
	if errors.Is(err, backend.ErrEmpty) {
		verdict = sheaf.Verdict{} // a new store takes any release
	}
	in, err := sheaf.Open(s.context(), s.alone(), a)
	if verdict.Refusal != nil {
		wantText(s.t, err, verdict.Refusal.Error())
		return verdict
	}
	must(s.t, err)
	_, err = sheaf.Ask[sheaf.Ignored](s.context(), in, 0)
	must(s.t, in.Close(s.context()))
	must(s.t, err)
	return verdict
}

func TestCheckForetellsOpenForDrawnTypes(t *testing.T) {
	for seed := range 40 {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				c, version := newDice(seed).state(), 1+seed%2
				if seed%5 == 0 {
					c.older, c.newer = c.newer, c.older
				}
				t.Log(c)
				s.deploy(drawnRelease(1, c.older, func(drawn) drawn { return draw(c.older, seed, false) }))
				forth := s.deploy(drawnRelease(version, c.newer, func(drawn) drawn { return draw(c.newer, seed, false) }))
				if forth.Refusal != nil {
					return
				}
				back := s.deploy(drawnRelease(1, c.older, func(v drawn) drawn { return v.edited(c.older) }))
				want(t, fmt.Sprint("the way back is shut, after: ", forth), back.Refusal != nil, forth.Irreversible != nil)

				wanted := draw(c.newer, seed, false)
				if back.Refusal == nil {
					wanted = wanted.edited(c.older)
				}
				must(t, s.deploy(drawnRelease(version, c.newer, func(v drawn) drawn {
					want(t, "all values are kept", reflect.DeepEqual(v, wanted), true)
					return v
				})).Refusal)
			})
		})
	}
}
