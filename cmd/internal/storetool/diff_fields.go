package storetool

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

// fieldChange is a part of a state that differs. The values are decoded without types, and nil if the part is missing.
type fieldChange struct {
	Path  string `json:"path"` // such as state.Items[2].Price, or wakes
	First any    `json:"first"`
	Other any    `json:"other"`
}

// fieldComparer holds the names of the fields of two types of states. A state that was not written since its type got a field lacks that,
// which is the same as its zero value. The keys of maps are not like that.
type fieldComparer map[string]bool

func newFieldComparer(shapes ...string) fieldComparer {
	names := fieldComparer{}
	for name := range strings.FieldsFuncSeq(strings.Join(shapes, " "), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' }) {
		names[name] = true
	}
	return names
}

// between lists what differs between two entries, of which one may be nil.
func (c fieldComparer) between(a, b *exported) []fieldChange {
	switch {
	case a == nil:
		return []fieldChange{{"state", nil, b.State}}
	case b == nil:
		return []fieldChange{{"state", a.State, nil}}
	}
	return c.add(c.add(nil, "state", a.State, b.State), "wakes", a.Wakes, b.Wakes)
}

func (c fieldComparer) add(all []fieldChange, path string, a, b any) []fieldChange {
	x, xIsMap := a.(map[string]any)
	y, yIsMap := b.(map[string]any)
	if xIsMap && yIsMap {
		names := maps.Clone(x)
		maps.Copy(names, y)
		for _, name := range slices.Sorted(maps.Keys(names)) {
			_, inX := x[name]
			if _, inY := y[name]; inX == inY || !c[name] || !isZero(names[name]) {
				all = c.add(all, path+"."+name, x[name], y[name])
			}
		}
		return all
	}
	v, _ := a.([]any)
	if w, _ := b.([]any); len(v) > 0 && len(v) == len(w) {
		for i := range v {
			all = c.add(all, path+"["+strconv.Itoa(i)+"]", v[i], w[i])
		}
		return all
	}
	if reflect.DeepEqual(a, b) {
		return all
	}
	return append(all, fieldChange{path, a, b})
}

func isZero(value any) bool {
	if parts, is := value.(map[string]any); is {
		return !slices.ContainsFunc(slices.Collect(maps.Values(parts)), func(part any) bool { return !isZero(part) })
	}
	return value == nil || reflect.ValueOf(value).IsZero()
}

// textOf prints changes for the end of a key's line.
func textOf(changes []fieldChange) string {
	var text strings.Builder
	for _, c := range changes {
		text.WriteString("  " + cli.Text(strings.TrimPrefix(c.Path, "state.")) + ": " + jsonText(c.First) + " → " + jsonText(c.Other))
	}
	return text.String()
}

func jsonText(value any) string {
	if value == nil {
		return "none"
	}
	var text strings.Builder
	lines := cli.JSON(&text)
	lines.SetEscapeHTML(false)
	_ = lines.Encode(value) // it was decoded for that package
	return strings.TrimSpace(text.String())
}
