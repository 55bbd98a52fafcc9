//go:build slow && unix

package edge_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

// This file has the routes of the service that return each kind of number and enum as they have got it.

type (
	// Figures is a command, and a part of the account's state.
	Figures struct {
		Int    int
		Int8   int8
		Int16  int16
		Int32  int32
		Int64  int64
		Uint   uint
		Uint8  uint8
		Uint16 uint16
		Uint32 uint32
		Uint64 uint64
		Single float32
		Double float64
		Quoted int64 `json:",string"`
		Bytes  [2]uint8
		Rates  map[string]float64
		Plan   Plan
		Tier   Tier
		Months Months `json:",omitempty"`
	}
	// Search is a query.
	Search struct {
		Int64  int64
		Uint64 uint64
		Double float64
		Since  time.Time
		Paid   bool
		Plan   Plan
		Tiers  []Tier
	}

	// Plan is an enum of texts.
	Plan string
	// Tier is a number that clients know by its name.
	Tier uint8
	// Months is an enum of numbers.
	Months int
)

func plans() []Plan       { return []Plan{"", "free", "pay-as-you-go"} }
func tierNames() []string { return []string{"bronze", "silver", "gold"} }
func terms() []Months     { return []Months{1, 12} }

func (Plan) JSONSchema() map[string]any   { return map[string]any{"enum": plans()} }
func (Months) JSONSchema() map[string]any { return map[string]any{"enum": terms()} }
func (Tier) JSONSchema() map[string]any {
	return map[string]any{"enum": []Tier{0, 1, 2}, "description": "What a customer has earned."}
}

var errNotListed = errors.New("the value is not listed")

func (p *Plan) UnmarshalText(text []byte) error {
	if *p = Plan(text); !slices.Contains(plans(), *p) {
		return errNotListed
	}
	return nil
}

func (t Tier) MarshalJSON() ([]byte, error) { return json.Marshal(tierNames()[t]) }

func (t *Tier) UnmarshalJSON(text []byte) error {
	i := slices.IndexFunc(tierNames(), func(name string) bool { return string(text) == `"`+name+`"` })
	if i < 0 {
		return errNotListed
	}
	*t = Tier(i)
	return nil
}

func (c Figures) Answer(_ *entity.Turn, a *Account) (Figures, error) {
	if c.Months != 0 && !slices.Contains(terms(), c.Months) {
		return c, errNotListed
	}
	a.Figures = c
	return c, nil
}

func echoSearch(_ context.Context, _ string, s Search) (Search, error) { return s, nil }

// listTiers is a handler of the program's own.
func listTiers() http.Handler {
	list := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `["bronze", "silver", "gold"]`)
	}
	return web.Describe[struct{}, struct{}, []Tier](http.HandlerFunc(list))
}
