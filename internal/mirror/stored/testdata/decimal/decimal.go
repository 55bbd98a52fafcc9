// Package decimal has the name and the stored form of github.com/shopspring/decimal.
package decimal

import (
	"encoding/binary"
	"errors"
	"math/big"
	"strconv"
	"strings"
)

// Decimal is Digits times ten to the power of Exponent.
type Decimal struct {
	Digits   *big.Int
	Exponent int32
}

// MarshalBinary writes the stored form.
func (d Decimal) MarshalBinary() ([]byte, error) {
	digits, err := d.Digits.GobEncode()
	return append(binary.BigEndian.AppendUint32(nil, uint32(d.Exponent)), digits...), err
}

// UnmarshalBinary reads the stored form.
func (d *Decimal) UnmarshalBinary(stored []byte) error {
	d.Exponent, d.Digits = int32(binary.BigEndian.Uint32(stored)), new(big.Int)
	return d.Digits.GobDecode(stored[4:])
}

// MarshalText is exact only for a few digits.
func (d Decimal) MarshalText() ([]byte, error) {
	f, err := strconv.ParseFloat(d.Digits.String()+"e"+strconv.Itoa(int(d.Exponent)), 64)
	return strconv.AppendFloat(nil, f, 'f', -1, 64), err
}

// UnmarshalText takes no exponent.
func (d *Decimal) UnmarshalText(text []byte) error {
	whole, fraction, _ := strings.Cut(string(text), ".")
	digits, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok {
		return errors.New("no number")
	}
	d.Digits, d.Exponent = digits, -int32(len(fraction))
	return nil
}
