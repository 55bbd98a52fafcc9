package codec

import (
	"fmt"
	"maps"
	"slices"
)

// Unkeepable lists what a program with an older shape would lose or misread of the values of a newer
// one, which reads all of the older one's.
func Unkeepable(older, newer string) (lost []string) {
	was, is := typesByPath(older), typesByPath(newer)
	for _, path := range slices.Sorted(maps.Keys(is)) {
		switch before, known := was[path]; {
		case known && before != is[path]:
			lost = append(lost, fmt.Sprintf("%s was %s and is %s", valueAt(path), before, is[path]))
		case !known && path[:1] != commandMark:
			lost = append(lost, fmt.Sprintf("%s %s is new", valueAt(path), is[path]))
		}
	}
	return lost
}
