package codec_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// mended checks that type Wrong gets an advice, and that a value of the type that follows it comes back.
func mended[Wrong, Right any](t *testing.T, advice string, value Right) {
	t.Helper()
	if _, faults := vnode.Shape(vnode.CBOR[Wrong]()); len(faults) == 0 || !strings.Contains(faults[0].Reason, advice) {
		t.Errorf("got %v, want the advice %q", faults, advice)
	}
	_, faults := vnode.Shape(vnode.CBOR[Right]())
	if back := readAs[Right](t, value); len(faults) > 0 || !reflect.DeepEqual(back, value) {
		t.Errorf("%s: got %v with the faults %v, want %v", advice, back, faults, value)
	}
}

func readAs[To, From any](t *testing.T, value From) (back To) {
	t.Helper()
	b, err := vnode.CBOR[From]().Append(nil, &value)
	if err == nil {
		err = vnode.CBOR[To]().Decode(b, &back)
	}
	if err != nil {
		t.Fatal(err)
	}
	return back
}

func TestAdviceForAType(t *testing.T) {
	type (
		plain   struct{ N int }
		skipped struct {
			N int `cbor:"-"`
		}
		private struct {
			N int `json:"-"`
		}
		twice struct {
			N int `json:"-" cbor:"-"`
		}
		stored struct {
			N int `json:"-" cbor:"N"`
		}
		embeds struct {
			time.Time
			N int
		}
		names struct {
			At time.Time
			N  int
		}
		renamed struct {
			Count int `cbor:"N"`
		}
	)
	mended[struct{ n int }](t, "export it", plain{1})
	mended[struct{ N any }](t, "use the type itself", plain{1})
	mended[skipped](t, "drop the tag", plain{1})
	mended[private](t, `add the tag cbor:"N"`, stored{1})
	mended[twice](t, `change its tag cbor to "N"`, stored{1})
	mended[embeds](t, "give it a name", names{N: 1})
	mended[map[time.Time]int](t, "UnixNano", map[int64]int{5: 1})
	before, _ := vnode.Shape(vnode.CBOR[plain]())
	if after, _ := vnode.Shape(vnode.CBOR[renamed]()); after != before || readAs[renamed](t, plain{1}).Count != 1 {
		t.Errorf("a renamed field with the tag of its old name: got the shape %q, want %q and its value", after, before)
	}
}
