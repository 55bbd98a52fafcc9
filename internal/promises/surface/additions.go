package surface

import (
	"maps"
	"slices"
	"strings"
)

// NewInEngine returns the names of the engine that the API has now and a release lacks, sorted. A new type stands for its
// fields and methods. Internal types count as the engine's, since the API lists them only if a public name exposes them.
func NewInEngine(now, released Facts) []string {
	old, all := released.names(), now.names()
	var added []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if old[name] || !inEngine(name) {
			continue
		}
		if owner := name[:max(strings.LastIndex(name, "."), 0)]; strings.Contains(owner, ".") && !old[owner] {
			continue
		}
		added = append(added, name)
	}
	return added
}

// names returns the names that the facts of an API are about: "vnode", "vnode.Header" and "vnode.Header.Lane".
func (f Facts) names() map[string]bool {
	names, receiver := map[string]bool{}, strings.NewReplacer("(*", "", ")", "")
	for subject := range f {
		names[receiver.Replace(subject[strings.LastIndex(subject, " ")+1:])] = true
	}
	return names
}

func inEngine(name string) bool {
	path, _, _ := strings.Cut(name, ".")
	top, _, _ := strings.Cut(path, "/")
	return slices.Contains([]string{"actors", "backend", "internal", "merger", "remote", "vnode"}, top)
}

// Undecided compares new names with a text that accepts some, and returns one line for each difference. Each line of the
// text is "NAME: REASON", empty, or a comment that begins with '#'.
func Undecided(added []string, accepted string) []string {
	var wrong []string
	listed := map[string]bool{}
	for line := range strings.Lines(accepted) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, reason, _ := strings.Cut(line, ":")
		listed[name] = true
		if !slices.Contains(added, name) {
			wrong = append(wrong, "listed, but not new: "+name)
		} else if reason == "" {
			wrong = append(wrong, "listed without a reason: "+name)
		}
	}
	for _, name := range added {
		if !listed[name] {
			wrong = append(wrong, "undecided: "+name)
		}
	}
	return wrong
}
