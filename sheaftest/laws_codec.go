package sheaftest

import (
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/vnode"
)

// checkType checks that the codec stores every part of a type. It also finds faults that no drawn value would show.
func checkType[T any](what string, c sheaf.Codec[T]) error {
	_, faults := vnode.Shape(c)
	return checkFaults(what, faults)
}

func checkFaults(what string, faults []codec.TypeFault) error {
	if len(faults) == 0 {
		return nil
	}
	var all []string
	for _, f := range faults {
		all = append(all, fmt.Sprintf("the %s%s %s", what, f.Path, f.Reason))
	}
	return broken("a "+what+" that was encoded and decoded is the same", "%s", strings.Join(all, "\n  "))
}

// encodings is how many times a value is encoded to check that its bytes stay the same, since maps have a random order.
const encodings = 8

// checkCodec checks the laws of a codec on one value.
func checkCodec[T any](what string, c sheaf.Codec[T], v *T) error {
	b, err := encode(what, c, v)
	if err != nil {
		return err
	}
	back, err := decode(what, c, b)
	if err != nil {
		return err
	}
	if !same(*v, *back) {
		return broken("a "+what+" that was encoded and decoded is the same", "%+v came back as %+v", *v, *back)
	}

	// Bytes that vary would break the further laws too, by chance. So more tries precede such a verdict.
	further, tries := checkBytes(what, c, v, b), encodings
	if further != nil {
		tries *= 16
	}
	for range tries {
		for _, x := range []*T{v, back} {
			if again, err := encode(what, c, x); err != nil || again != b {
				return broken("equal "+what+"s have equal bytes", "%+v is encoded as %x, and then as %x (%v)", *x, b, again, err)
			}
		}
	}
	return further
}

// checkBytes checks that an encoder appends, and that a decoded value shares no memory with its bytes.
func checkBytes[T any](what string, c sheaf.Codec[T], v *T, b string) error {
	const before = "before"
	var longer []byte
	err := safely.Do("the encoder of "+what+"s", func() (err error) {
		longer, err = c.Append([]byte(before), v)
		return err
	})
	if got, found := strings.CutPrefix(string(longer), before); err != nil || !found || got != b {
		return broken("the encoder of "+what+"s appends", "%+v appended to %q became %x (%v), want it followed by %x", *v, before, longer, err, b)
	}
	src, back := []byte(b), new(T)
	if err := safely.Do("the decoder of "+what+"s", func() error { return c.Decode(src, back) }); err != nil {
		return err
	}
	for i := range src {
		src[i] ^= 0xff
	}
	if again, err := encode(what, c, back); err != nil || again != b {
		return broken("a decoded "+what+" shares nothing with the bytes", "%x, decoded and then overwritten, is encoded as %x (%v)", b, again, err)
	}
	return nil
}
