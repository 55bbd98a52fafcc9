package codec

import (
	"strings"
	"time"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/base/zones"
)

// zoneTag is the head of the tag around a time with a named zone. Its number spells ZONE.
const zoneTag = "\xdaZONE"

// machineZone is the zone of the machine, even after a program has set time.Local to a named one.
var machineZone = time.Local //nolint:gochecknoglobals // constant, and compared by its address

// moment is the plan of a time. The package's documentation has its forms.
type moment struct{}

func (moment) append(dst []byte, at unsafe.Pointer) ([]byte, error) {
	t := (*time.Time)(at)
	if t.IsZero() {
		return append(dst, cborNull), nil
	}
	var buf [len(time.RFC3339Nano)]byte
	s, err := wholeMinutes(*t).AppendText(buf[:0])
	if err != nil {
		return nil, err
	}
	name := zoneName(*t)
	if name == "" {
		return append(appendHead(dst, cborText, uint64(len(s))), s...), nil
	}
	dst = append(dst, zoneTag...)
	dst = appendHead(dst, cborText, uint64(len(s)+len(name)+len("[]")))
	dst = append(dst, s...)
	dst = append(dst, '[')
	dst = append(dst, name...)
	return append(dst, ']'), nil
}

func (moment) decode(src []byte, at unsafe.Pointer) ([]byte, bool) {
	if len(src) > 0 && src[0] == cborNull {
		return src[1:], true
	}
	s, rest, ok := cutString(src, cborText)
	if !ok {
		return decodeZoned(src, (*time.Time)(at))
	}
	t, err := time.ParseInLocation(time.RFC3339, string(s), time.UTC) // Parse may choose the machine's zone
	*(*time.Time)(at) = t
	return rest, err == nil
}

// decodeZoned decodes the time with a named zone at the start of src.
func decodeZoned(src []byte, into *time.Time) (rest []byte, ok bool) {
	text, name, rest, ok := cutZoned(src)
	if !ok {
		return nil, false
	}
	t, err := time.ParseInLocation(time.RFC3339, text, time.UTC)
	if err != nil {
		return nil, false
	}
	*into, _ = inZone(t, name)
	return rest, true
}

// cutZoned cuts a time with a named zone off src, and returns its RFC 3339 text and the name.
func cutZoned(src []byte) (text, name string, rest []byte, ok bool) {
	if !isZoned(src) {
		return "", "", nil, false
	}
	content, rest, _ := cutString(src[len(zoneTag):], cborText)
	text, name, _ = strings.Cut(string(content), "[")
	name, ok = strings.CutSuffix(name, "]")
	return text, name, rest, ok
}

// isZoned reports whether src begins with the tag of a time with a named zone.
func isZoned(src []byte) bool {
	return len(src) > len(zoneTag) && string(src[:len(zoneTag)]) == zoneTag
}

// zoneName returns the name that is stored with a time; empty if only its offset is.
func zoneName(t time.Time) string {
	// The machine's zone is another one on each member, whatever name $TZ has given it.
	zone := t.Location()
	if zone == time.UTC || zone == machineZone || zone.String() == "" {
		return ""
	}

	// A fixed offset must not gain the summer time of a zone whose name it has, such as CET.
	if start, end := t.ZoneBounds(); start.IsZero() && end.IsZero() {
		return ""
	}

	// A program may have made the zone from its own data, under any name.
	if _, fits := inZone(t, zone.String()); !fits {
		return ""
	}
	return zone.String()
}

// inZone returns a time in the zone with a name. It returns the time unchanged and false if the machine
// lacks that zone, or if the zone has another offset at that instant, as after a change of the law.
func inZone(t time.Time, name string) (_ time.Time, fits bool) {
	zone := zones.Find(name)
	if zone == nil {
		return t, false
	}
	there := t.In(zone)
	_, offset := t.Zone()
	_, offsetThere := there.Zone()
	if offset/60 != offsetThere/60 { // a stored offset has no seconds
		return t, false
	}
	return there, true
}
