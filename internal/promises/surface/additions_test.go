package surface_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

func TestNewNamesOfTheEngineAreListed(t *testing.T) {
	released := surface.Facts{"package vnode": "vnode", "type vnode.Header": "struct", "method (*vnode.Header).Old": "()"}
	for _, c := range []struct{ subjects, want []string }{
		{[]string{"func vnode.New", "const actors/protocol.Limit"}, []string{"actors/protocol.Limit", "vnode.New"}},
		{[]string{"method vnode.Header.Size", "method (*vnode.Header).Size"}, []string{"vnode.Header.Size"}},
		{[]string{"promoted field vnode.Header.Lane"}, []string{"vnode.Header.Lane"}},
		{[]string{"type backend.Tier", "field backend.Tier.Name", "comparable backend.Tier"}, []string{"backend.Tier"}},
		{[]string{"package remote/quic", "func remote/quic.Open"}, []string{"remote/quic", "remote/quic.Open"}},
		{[]string{"type internal/base/tier.Tier"}, []string{"internal/base/tier.Tier"}},
		{[]string{"comparable vnode.Header", "method vnode.Header.Old"}, nil},
		{[]string{"func sheaf.New", "func window.New", "func connect/web.New", "func vnodes.New"}, nil},
	} {
		now := maps.Clone(released)
		for _, subject := range c.subjects {
			now[subject] = ""
		}
		if got := surface.NewInEngine(now, released); !slices.Equal(got, c.want) {
			t.Errorf("with %q: got %q, want %q", c.subjects, got, c.want)
		}
	}
}

func TestEachNewNameNeedsADecision(t *testing.T) {
	for accepted, want := range map[string][]string{
		"# a comment\n\nvnode.New: users call it\n":  nil,
		"# vnode.New: users call it\n":               {"undecided: vnode.New"},
		"vnode.New: \n":                              {"listed without a reason: vnode.New"},
		"vnode.New: users call it\nvnode.Old: too\n": {"listed, but not new: vnode.Old"},
	} {
		if got := surface.Undecided([]string{"vnode.New"}, accepted); !slices.Equal(got, want) {
			t.Errorf("with %q: got %q, want %q", accepted, got, want)
		}
	}
}
