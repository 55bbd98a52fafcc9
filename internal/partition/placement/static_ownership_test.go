package placement_test

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
)

func span(first, last int) *backend.VnodeList {
	return backend.ListVnodes(backend.VnodeRange{First: first, Last: last})
}

func TestClaimsDecideWhoOwnsWhat(t *testing.T) {
	tests := []struct {
		name   string
		claims []placement.Claim
		want   placement.Ownership
	}{
		{
			"one member owns all",
			[]placement.Claim{{Instance: "a"}},
			placement.Ownership{Members: []string{"a"}, Owners: []int{0, 0, 0, 0}},
		},
		{
			"all listed",
			[]placement.Claim{{Instance: "b", Vnodes: span(0, 2)}, {Instance: "a", Vnodes: span(3, 3)}},
			placement.Ownership{Members: []string{"a", "b"}, Owners: []int{1, 1, 1, 0}},
		},
		{
			"the one that omits owns the rest",
			[]placement.Claim{{Instance: "a"}, {Instance: "b", Vnodes: span(1, 2)}},
			placement.Ownership{Members: []string{"a", "b"}, Owners: []int{0, 1, 1, 0}},
		},
		{
			"the rest may be empty",
			[]placement.Claim{{Instance: "a"}, {Instance: "b", Vnodes: span(0, 3)}},
			placement.Ownership{Members: []string{"a", "b"}, Owners: []int{1, 1, 1, 1}},
		},
		{
			"a pure merger",
			[]placement.Claim{{Instance: "a", Merger: "m"}, {Instance: "m", Vnodes: backend.ListVnodes(), Merger: "m"}},
			placement.Ownership{Members: []string{"a", "m"}, Owners: []int{0, 0, 0, 0}, Merger: 1},
		},
		{
			"one names the merger for all",
			[]placement.Claim{{Instance: "a"}, {Instance: "b", Vnodes: span(0, 0), Merger: "b"}},
			placement.Ownership{Members: []string{"a", "b"}, Owners: []int{1, 0, 0, 0}, Merger: 1},
		},
	}
	for _, test := range tests {
		got, err := placement.ResolveClaims(4, test.claims)
		if err != nil || !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %+v, %v; want %+v", test.name, got, err, test.want)
		}
	}
}

func TestContradictingClaimsNameTheClaimants(t *testing.T) {
	tests := []struct {
		name   string
		claims []placement.Claim
		want   []string
	}{
		{"nobody", nil, []string{"static ownership: there is no member"}},
		{"two omissions", []placement.Claim{{Instance: "b"}, {Instance: "c", Vnodes: span(0, 0)}, {Instance: "a"}}, []string{
			"more than one member omits vnodes and so owns the rest: list the vnodes of all but one (a, b)",
		}},
		{"gap", []placement.Claim{
			{Instance: "a", Vnodes: span(1, 1)}, {Instance: "b", Vnodes: backend.ListVnodes()},
		}, []string{
			"vnodes 0, 2-3: claimed by no member: add them to a list, or omit vnodes in one config (a, b)",
		}},
		{"overlaps", []placement.Claim{
			{Instance: "c", Vnodes: span(0, 3)},
			{Instance: "a", Vnodes: span(0, 1)},
			{Instance: "b", Vnodes: span(2, 2)},
		}, []string{
			"vnodes 0-1: claimed by two members: take them out of one list (a, c)",
			"vnodes 2: claimed by two members: take them out of one list (b, c)",
		}},
		{
			"double id",
			[]placement.Claim{{Instance: "a"}, {Instance: "a", Vnodes: span(0, 0)}},
			[]string{"two members have one instance_id: give each its own (a, a)"},
		},
		{
			"out of range",
			[]placement.Claim{{Instance: "a"}, {Instance: "b", Vnodes: span(3, 4)}},
			[]string{"is out of range 0 to 3 (vnode_capacity = 4) (b lists 3-4)"},
		},
		{"merger is no member", []placement.Claim{
			{Instance: "a", Merger: "x"}, {Instance: "b", Vnodes: span(0, 0)},
		}, []string{
			`merger_instance = "x" is not a member: members are a, b (a)`,
		}},
		{"two mergers", []placement.Claim{
			{Instance: "a", Merger: "a"}, {Instance: "b", Vnodes: span(0, 0), Merger: "b"},
		}, []string{
			`merger_instance = "a" and "b": name one (a, b)`,
		}},
		{"all at once", []placement.Claim{
			{Instance: "a", Vnodes: span(0, 1)}, {Instance: "b", Vnodes: span(1, 2), Merger: "x"},
		}, []string{
			"vnodes 1: claimed by two", "vnodes 3: claimed by no", `"x" is not a member`,
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := placement.ResolveClaims(4, test.claims)
			all := []error{err}
			if joined, isJoin := err.(interface{ Unwrap() []error }); isJoin {
				all = joined.Unwrap()
			}
			if len(all) != len(test.want) {
				t.Fatalf("got %d errors, want %d\n%v", len(all), len(test.want), err)
			}
			for i, e := range all {
				if !errors.As(e, new(*placement.OwnershipError)) || !strings.Contains(e.Error(), test.want[i]) {
					t.Errorf("got %v, want an OwnershipError with %q", e, test.want[i])
				}
			}
		})
	}
}

func TestConfigClaimsWhatItLists(t *testing.T) {
	c := backend.Config{InstanceID: "node-0", Vnodes: span(1, 2), MergerInstance: "node-0"}
	want := placement.Claim{Instance: "node-0", Vnodes: span(1, 2), Merger: "node-0"}
	if got := placement.ClaimOf(c); !reflect.DeepEqual(got, want) {
		t.Errorf("%v claims %+v, want %+v", c, got, want)
	}
	if got, want := placement.ClaimOf(backend.Local("/x")), (placement.Claim{Instance: "local"}); got != want {
		t.Errorf("local claims %+v, want %+v", got, want)
	}
}

func TestCapacityOutOfRangeIsNoPanic(t *testing.T) {
	for _, capacity := range []int{-1, 0, 65536} {
		if _, err := placement.ResolveClaims(capacity, []placement.Claim{{Instance: "a"}}); err == nil {
			t.Errorf("capacity %d: no error", capacity)
		}
	}
}

// Either every vnode goes to a member that may own it, or the claims contradict each other. The test counts vnode by
// vnode, without ranges. The order of the claims does not matter.
func TestOwnershipIsTotalOrRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		capacity := rapid.IntRange(1, 40).Draw(t, "capacity")
		claims := drawClaims(t, capacity)
		got, err := placement.ResolveClaims(capacity, claims)
		if want := consistent(capacity, claims); (err == nil) != want {
			t.Fatalf("claims %+v of %d vnodes: %+v, %v; consistent: %t", claims, capacity, got, err, want)
		}
		again, _ := placement.ResolveClaims(capacity, rapid.Permutation(claims).Draw(t, "order"))
		if !reflect.DeepEqual(got, again) {
			t.Fatalf("claims %+v: %+v, in another order %+v", claims, got, again)
		}
		for v, owner := range got.Owners {
			if !mayOwn(claims, got.Members[owner], v) {
				t.Fatalf("claims %+v: vnode %d went to %s", claims, v, got.Members[owner])
			}
		}
	})
}

// drawClaims assigns the vnodes to lists, and sometimes makes the claims inconsistent.
func drawClaims(t *rapid.T, capacity int) []placement.Claim {
	members := rapid.IntRange(1, 4).Draw(t, "members")
	claims := make([]placement.Claim, members)
	for i := range claims {
		claims[i] = placement.Claim{Instance: string(rune('a' + i)), Vnodes: backend.ListVnodes()}
	}
	for v := range capacity {
		i := rapid.IntRange(0, members-1).Draw(t, "owner")
		*claims[i].Vnodes = append(*claims[i].Vnodes, backend.VnodeRange{First: v, Last: v})
	}
	if rapid.Bool().Draw(t, "one omits") {
		claims[rapid.IntRange(0, members-1).Draw(t, "who")].Vnodes = nil
	}
	if rapid.IntRange(0, 3).Draw(t, "spoil") == 0 {
		i, v := rapid.IntRange(0, members-1).Draw(t, "whose"), rapid.IntRange(0, capacity).Draw(t, "vnode")
		claims[i].Vnodes = rapid.SampledFrom([]*backend.VnodeList{nil, span(v, v), backend.ListVnodes()}).Draw(t, "list")
	}
	return claims
}

func consistent(capacity int, claims []placement.Claim) bool {
	omit := 0
	owners := make([]int, capacity)
	for _, c := range claims {
		if c.Vnodes == nil {
			omit++
			continue
		}
		for _, r := range *c.Vnodes {
			if r.Last >= capacity {
				return false
			}
			for v := r.First; v <= r.Last; v++ {
				owners[v]++
			}
		}
	}
	return omit <= 1 && slices.Max(owners) <= 1 && (omit == 1 || slices.Min(owners) == 1)
}

func mayOwn(claims []placement.Claim, instance string, v int) bool {
	lists := func(c placement.Claim) bool {
		return c.Vnodes != nil &&
			slices.ContainsFunc(*c.Vnodes, func(r backend.VnodeRange) bool { return r.First <= v && v <= r.Last })
	}
	i := slices.IndexFunc(claims, func(c placement.Claim) bool { return c.Instance == instance })
	return lists(claims[i]) || claims[i].Vnodes == nil && !slices.ContainsFunc(claims, lists)
}

func TestAdviceForClaims(t *testing.T) {
	for advice, c := range map[string]struct{ a, wrong, right placement.Claim }{
		"list the vnodes of all but one": {right: placement.Claim{Vnodes: span(2, 3)}},
		"take them out of one list": {
			placement.Claim{Vnodes: span(0, 1)},
			placement.Claim{Vnodes: span(1, 3)},
			placement.Claim{Vnodes: span(2, 3)},
		},
		"add them to a list": {
			placement.Claim{Vnodes: span(0, 1)},
			placement.Claim{Vnodes: span(3, 3)},
			placement.Claim{Vnodes: span(2, 3)},
		},
		"omit vnodes in one config": {
			placement.Claim{Vnodes: span(0, 1)}, placement.Claim{Vnodes: span(3, 3)}, placement.Claim{},
		},
		"name one": {
			placement.Claim{Vnodes: span(0, 1), Merger: "a"},
			placement.Claim{Merger: "b"},
			placement.Claim{Merger: "a"},
		},
	} {
		c.a.Instance, c.wrong.Instance, c.right.Instance = "a", "b", "b"
		_, before := placement.ResolveClaims(4, []placement.Claim{c.a, c.wrong})
		if _, after := placement.ResolveClaims(4, []placement.Claim{c.a, c.right}); before == nil ||
			!strings.Contains(before.Error(), advice) || after != nil {
			t.Errorf("%s: got %v, and then %v", advice, before, after)
		}
	}
}
