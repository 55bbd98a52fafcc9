package codec

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// earlierMark begins the last line of a stored shape, if that has an [Earlier] as JSON. As a part of the
// shape it goes wherever the states go: into backups, exports and rollbacks. It needs format 7.
const earlierMark = "<earlier>\t"

// Earlier says which programs may run on states that a later release has written.
type Earlier struct {
	Programs []ProgramID `json:"programs,omitempty"` // oldest first
	Barrier  string      `json:"barrier,omitempty"`  // why none before those may; empty if that is not known
}

// ProgramID tells the releases of an app apart, as far as its store needs to.
type ProgramID struct {
	Version int    `json:"version"`
	Types   string `json:"types"` // a digest
}

// ProgramIDOf returns the id of a program of some version, whose states have a shape.
func ProgramIDOf(version int, shape string) ProgramID {
	return ProgramID{version, fmt.Sprintf("%016x", xxh3.HashString(TypesOf(shape)))}
}

// TypesOf returns only those lines of a stored shape that describe a type.
func TypesOf(shape string) string { return filter(shape, describesType) }

func describesType(line string) bool {
	return !strings.HasPrefix(line, remarkPrefix) && !strings.HasPrefix(line, earlierMark)
}

// CutEarlier returns a stored shape as its program had it, and the earlier programs.
func CutEarlier(stored string) (shape string, e Earlier) {
	last := strings.LastIndexByte(stored, '\n')
	text, has := strings.CutPrefix(stored[last+1:], earlierMark)
	if !has || last < 0 {
		return stored, e
	}
	if json.Unmarshal([]byte(text), &e) != nil { // as in an export that was edited
		e = Earlier{}
	}
	return stored[:last], e
}

// WithEarlier undoes [CutEarlier].
func WithEarlier(shape string, e Earlier) string {
	if shape == "" || e.Programs == nil && e.Barrier == "" {
		return shape
	}
	text, _ := json.Marshal(e) // it has only numbers and texts
	return shape + "\n" + earlierMark + string(text)
}

// ListsVersion reports whether any earlier program of a stored shape has a version.
func ListsVersion(stored string, version int) bool {
	_, e := CutEarlier(stored)
	return slices.ContainsFunc(e.Programs, func(p ProgramID) bool { return p.Version == version })
}

// Lists reports whether a program is one of the earlier ones of a stored shape.
func Lists(stored string, version int, shape string) bool {
	_, e := CutEarlier(stored)
	return len(e.Programs) > 0 && slices.Contains(e.Programs, ProgramIDOf(version, shape))
}

// MayReturn reports whether such a program also keeps all that the stored states have by now.
func MayReturn(stored string, version int, shape string) bool {
	return Lists(stored, version, shape) && Unkeepable(shape, stored) == nil
}

// Irreversible lists why a program with an older shape could not follow one with a newer shape, which
// converts its states or not; nothing if it could.
func Irreversible(older, newer string, converts bool) []string {
	switch {
	case older == "" || newer == "":
		return []string{"the states have a codec of the app's own"}
	case converts:
		return []string{"it converts stored values with a migration"}
	}
	if lost := ShapeChanges(older, newer); lost != nil {
		return lost
	}
	return Unkeepable(older, newer)
}
