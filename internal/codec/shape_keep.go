package codec

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

const kindMessage = "protobuf message"

// Unkeepable lists what a program with an older shape would lose or misread of the values of a newer
// one, which reads all of the older one's. Each line names a field, and says what to do.
func Unkeepable(older, newer string) (lost []string) {
	was, is := newKeeper(older), typesByPath(newer)
	alignEnvelopes(was.types, is)
	for _, path := range slices.Sorted(maps.Keys(is)) {
		before, known := was.types[path]
		if known && before != is[path] {
			const text = "%s was %s and is %s: keep its type, and add a field of the new one"
			lost = append(lost, fmt.Sprintf(text, valueAt(path), before, is[path]))
		}
		if known {
			continue
		}
		parent, field := was.firstUnknown(path)
		if why := was.loses(parent, field, path); why != "" {
			lost = append(lost, fmt.Sprintf("%s is new %s", valueAt(field), why))
		}
	}
	return slices.Compact(lost) // the parts of a new field follow each other
}

// keeper tells from the shape of a program which unknown fields it keeps.
type keeper struct {
	types   map[string]string
	keeping map[string]bool // the paths of the structs with an [Unknown]
	folded  map[string]bool // all paths and those that they lead through, after [foldCase]
}

func newKeeper(shape string) keeper {
	k := keeper{types: typesByPath(shape), keeping: map[string]bool{}, folded: map[string]bool{}}
	for path := range k.types {
		outer := ""
		for _, step := range stepsOf(path) {
			outer += foldCase(step)
			k.folded[outer] = true
		}
	}
	for line := range strings.SplitSeq(shape, "\n") {
		if path, keeps := strings.CutSuffix(line, "\t"+kindKeeping); keeps {
			k.keeping[path] = true
		}
	}
	return k
}

// firstUnknown returns the paths of the last known struct on a new path, and of its field there.
func (k keeper) firstUnknown(path string) (parent, field string) {
	steps := stepsOf(path)
	for i := len(steps) - 1; i > 0; i-- {
		if parent = strings.Join(steps[:i], ""); k.types[parent] != "" {
			return parent, parent + steps[i]
		}
	}
	return ".", steps[0]
}

// loses returns where a new field is, and the remedy; empty if it is safe. The path leads through it.
func (k keeper) loses(parent, field, path string) string {
	steps := stepsOf(field)
	inCommand := isInCommand(field)
	switch {
	case strings.HasPrefix(field, commandMark) && parent == ".":
		return "" // an unknown command waits, and an unknown collection stays as it is
	case inCommand && k.types[steps[0]] == kindMessage:
		return "in a protobuf message that the earlier release would take without it: add a new command instead"
	case k.hasNamesake(field):
		return "and differs from another field only in case, so it would be read as that: give it another name"
	case inCommand:
		return "" // so does one with an unknown field
	case k.types[parent] == kindMessage:
		if strings.HasPrefix(path, field+"{oneof}") && k.hasOneof(parent) {
			return "in a oneof, where it would replace what the earlier release sets: add it outside of the oneof"
		}
		return ""
	case k.types[parent] != "struct":
		return "in a value whose fields have no stored names, as with toarray: add it to another struct"
	case slices.Contains(steps, "{key}"):
		return "in the key of a map, where two keys would become one: add it to the map's values"
	case k.keeping[parent]:
		return ""
	}
	if where := k.unplaced(parent, map[string]bool{}); where != "" {
		return where + ": give its struct a field of type sheaf.Unknown, one release earlier"
	}
	return ""
}

// isInCommand reports whether a path leads into a command. A row keeps unknown fields as a state does.
func isInCommand(path string) bool {
	name, listed := strings.CutPrefix(path, commandMark)
	return listed && !IsOfCollection(name)
}

// hasNamesake reports whether package cbor, which ignores case, would take a new field for a known one.
func (k keeper) hasNamesake(field string) bool { return k.folded[foldCase(field)] }

// foldCase returns the same text for all texts that [strings.EqualFold] takes for equal.
func foldCase(text string) string {
	return strings.Map(func(r rune) rune {
		least := r
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			least = min(least, other)
		}
		return least
	}, text)
}

func (k keeper) hasOneof(message string) bool {
	for path := range k.types {
		if rest, below := strings.CutPrefix(path, message+"."); below {
			if steps := stepsOf(rest); len(steps) == 2 && steps[1] == "{oneof}" {
				return true
			}
		}
	}
	return false
}

// unplaced returns why no [Kept] reaches all structs at a path; empty if one does.
func (k keeper) unplaced(path string, seen map[string]bool) string {
	if k.types["."] != kindEnvelope {
		return "in a state that is no entity"
	}
	seen[path] = true
	outer := ""
	for _, step := range stepsOf(path) {
		if strings.HasPrefix(step, "[") {
			return "in the elements of a list"
		}
		if strings.HasSuffix(k.types[outer], " by order") {
			return "inside a struct with the option toarray"
		}
		outer += step
	}

	// A type that contains itself has the struct at further places.
	why := ""
	for other, kind := range k.types {
		began, recurs := strings.CutPrefix(kind, "like ")
		if recurs && !seen[other] && !isInCommand(other) && isWithin(path, began) {
			why = max(why, k.unplaced(other, seen)) // whatever the order of the map
		}
	}
	return why
}

// isWithin reports whether a path is another one, or leads through it.
func isWithin(path, outer string) bool {
	rest, has := strings.CutPrefix(path, outer)
	return has && (rest == "" || strings.IndexAny(rest, ".[{") == 0)
}

// stepsOf cuts a path into steps such as "(Order.Place)", ".Items", "[...]" and "{key}".
func stepsOf(path string) (steps []string) {
	start := 0
	for i := 0; i < len(path); i++ {
		if i > 0 && strings.IndexByte(".[{", path[i]) >= 0 {
			steps = append(steps, path[start:i])
			start = i
		}
		switch path[i] { // skip what may have dots inside
		case '"':
			quoted, _ := strconv.QuotedPrefix(path[i:])
			i += len(cmp.Or(quoted, `"`)) - 1
		case '[':
			i += max(0, strings.IndexByte(path[i:], ']'))
		case '(':
			i += max(0, strings.IndexByte(path[i:], ')'))
		}
	}
	return append(steps, path[start:])
}
