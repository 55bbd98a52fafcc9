package stored

import (
	"encoding/binary"
	"errors"
	"maps"
	"math/big"
	"net"
	"reflect"
	"strings"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
)

// withKnownTypes adds to a sketch what a tool knows of common types by their names.
func withKnownTypes(s codec.Sketch) codec.Sketch {
	notes := map[string]codec.Note{}
	maps.Copy(notes, s.Notes)
	for path, name := range s.OwnEncodings() {
		if n := notes[path]; n.Sort == 0 && display.Knows(name) { // the store is too old to say so
			n.Sort = codec.SortSpelled
			notes[path] = n
		}
	}

	standIns := map[string]reflect.Type{
		"net.IP":          reflect.TypeFor[net.IP](),
		"decimal.Decimal": reflect.TypeFor[decimal](),
	}
	s.Notes, s.Types = notes, map[string]reflect.Type{}
	for path, n := range notes {
		// Several packages have a decimal.Decimal, and the stored zero tells them apart.
		if t := standIns[n.Type]; t != nil && (n.Sort != codec.SortDecimal || isZeroDecimal(n.Zero)) {
			s.Types[path] = t
		}
	}
	return s
}

// decimal stands in for that of github.com/shopspring/decimal. It is stored as its exponent in four
// bytes, and its digits as package gob has a big.Int.
type decimal struct {
	exponent int
	digits   big.Int
}

const exponentSize = 4

// isZeroDecimal reports whether an encoded value is the zero of that package, without digits or with them.
func isZeroDecimal(encoded string) bool {
	stored, _ := codec.Item(encoded).Bytes()
	return strings.TrimSuffix(string(stored), "\x02") == "\x00\x00\x00\x00"
}

var errNoDecimal = errors.New("the bytes are no decimal")

// MarshalBinary fails. A codec uses UnmarshalBinary only if a type has both methods.
func (*decimal) MarshalBinary() ([]byte, error) { return nil, errors.ErrUnsupported }

// UnmarshalBinary implements [encoding.BinaryUnmarshaler].
func (d *decimal) UnmarshalBinary(stored []byte) error {
	if len(stored) < exponentSize {
		return errNoDecimal
	}
	d.exponent = int(int32(binary.BigEndian.Uint32(stored)))
	return d.digits.GobDecode(stored[exponentSize:])
}

// MarshalText writes the number without an exponent, and without zeros at the end of its fraction.
func (d *decimal) MarshalText() ([]byte, error) {
	const farthest = 1 << 17 // no column takes more digits
	if d.exponent > farthest || d.exponent < -farthest {
		return nil, errNoDecimal
	}
	if d.digits.Sign() == 0 {
		return []byte("0"), nil
	}
	digits, negative := strings.CutPrefix(d.digits.String(), "-")
	places := max(0, -d.exponent)
	digits = strings.Repeat("0", max(0, places+1-len(digits))) + digits + strings.Repeat("0", max(0, d.exponent))
	whole, fraction := digits[:len(digits)-places], digits[len(digits)-places:]
	text := strings.TrimSuffix(whole+"."+strings.TrimRight(fraction, "0"), ".")
	if negative {
		text = "-" + text
	}
	return []byte(text), nil
}
