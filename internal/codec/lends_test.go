package codec_test

import (
	"math/big"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
)

func TestOnlyTypesWithADecoderOfTheirOwnBorrowTheInput(t *testing.T) {
	t.Parallel()
	type tree struct {
		Children []*tree
		At       time.Time
		Data     map[string][]byte
	}
	type host struct{ Addresses map[string][]*netip.Addr }
	for goType, want := range map[reflect.Type]bool{
		reflect.TypeFor[string]():             false,
		reflect.TypeFor[tree]():               false,
		reflect.TypeFor[netip.Addr]():         true,
		reflect.TypeFor[host]():               true,
		reflect.TypeFor[map[netip.Addr]int](): true,
		reflect.TypeFor[[2]big.Int]():         true,
		reflect.TypeFor[struct{ V any }]():    true,
	} {
		if got := codec.LendsInput(goType); got != want {
			t.Errorf("%v: got %v, want %v", goType, got, want)
		}
	}
}
