package gossip_test

import (
	"strings"
	"testing"
)

func TestDepartedSeedIsAProblemOnlyUntilAMemberIsMet(t *testing.T) {
	t.Parallel()
	gone, foreign := join(t, config(), named(t, "gone")), join(t, with(t, strings.Repeat("ab", 16)), named(t, "foreign"))
	gone.end()
	a := join(t, config(), named(t, "a"), gone, foreign)
	of := func(seed *peer) error { return a.Failing()["call the gossip seed "+seed.Address()] }
	until(t, func() bool { return of(gone) != nil && of(foreign) != nil }, func() any { return a.Failing() })
	if text := of(gone).Error(); strings.ContainsAny(text, "\n\t*") {
		t.Errorf("got %q, want one plain line", text)
	}
	b := join(t, config(), named(t, "b"), a)
	a.sees(t, a.self, b.self)
	until(t, func() bool { return of(gone) == nil }, func() any { return a.Failing() })
	if of(foreign) == nil {
		t.Error("a seed that runs and refuses is no problem any more")
	}
}
