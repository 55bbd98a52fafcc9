package display

import (
	"encoding"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Value returns the bytes of a type's MarshalBinary as people write that value; false if it cannot.
// A store knows the name of the type but not its package, so the bytes must fit the name too.
func Value(typeName string, b []byte) (string, bool) {
	const uuidSize, ipv6Size = 16, 16
	isText := !strings.ContainsFunc(string(b), unseen)
	switch {
	case strings.HasSuffix(typeName, "UUID") && len(b) == uuidSize:
		return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]), true
	case typeName == "URL":
		return string(b), isText
	case isText && len(b) >= ipv6Size: // package netip would take a postal Addr for IPv6 with a zone
		return "", false
	case typeName == "Addr":
		return asText(new(netip.Addr), b)
	case typeName == "AddrPort":
		return asText(new(netip.AddrPort), b)
	case typeName == "Prefix":
		return asText(new(netip.Prefix), b)
	case strings.HasSuffix(typeName, "Time"), strings.HasSuffix(typeName, "Date"), typeName == "Timestamp":
		return asText(new(time.Time), b) // a struct that embeds a time
	}
	return "", false
}

type binaryAndText interface {
	encoding.BinaryUnmarshaler
	encoding.TextMarshaler
}

func asText(v binaryAndText, b []byte) (string, bool) {
	if v.UnmarshalBinary(b) != nil {
		return "", false
	}
	text, err := v.MarshalText()
	return string(text), err == nil && !strings.HasPrefix(string(text), "invalid")
}

// Knows reports whether [Value] can write the values of a type.
func Knows(typeName string) bool {
	hasSuffix := func(suffix string) bool { return strings.HasSuffix(typeName, suffix) }
	return slices.Contains([]string{"URL", "Addr", "AddrPort", "Prefix", "Timestamp"}, typeName) ||
		slices.ContainsFunc([]string{"UUID", "Time", "Date"}, hasSuffix)
}
