package parts

import (
	"cmp"
	"go/types"
	"maps"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// Sort says what an [Entry] states about its name.
type Sort string

// What an app can list.
const (
	Applies    Sort = "Applies"
	Answers    Sort = "Answers"
	Calls      Sort = "Calls"
	Joins      Sort = "Joins"
	Provide    Sort = "Provide"
	Collection Sort = "Collection"
	Saga       Sort = "Saga"
)

// What else is known about a type.
const (
	Retried Sort = "Retried" // a command that a saga repeats until it succeeds
	Aborted Sort = "Aborted" // a kind with a command that calls Abort

	inApp     Sort = "InApp"     // a kind of an app
	inOpenApp Sort = "InOpenApp" // a kind of an app to which importers may add parts
)

const (
	// everything is the name of an entry that the index cannot follow, and that may stand for any.
	everything = "*"
	// anyKind is the kind of a need that every app may have, such as a request with entity.Returns.
	anyKind = "entity.anyKind"
)

// Entry is one thing that is known about a type or a variable.
type Entry struct {
	Sort Sort
	Name string // with its package
}

// Fact is what a package hands to its importers. It includes the facts of its own imports.
type Fact struct {
	Entries []Entry
	Needs   []Need // those that no package could judge yet
}

// AFact marks the type for package analysis.
func (*Fact) AFact() {}

// Listing is what a package and its imports list and need.
type Listing struct {
	*source.Package
	entries map[Entry]bool
	uses    []Use
}

// Collect reads a package, and the facts of its imports.
func Collect(p *source.Package) *Listing {
	l := &Listing{Package: p, entries: map[Entry]bool{}}
	for _, call := range p.AllCalls {
		l.collectParts(call)
		l.collectTraits(call)
		l.collectNeeds(call)
	}
	// The needs of imports come last, since a report is better at a use in this package.
	for _, imported := range p.Pkg.Imports() {
		l.inherit(imported)
	}
	return l
}

func (l *Listing) inherit(imported *types.Package) {
	var fact Fact
	if !l.ImportPackageFact(imported, &fact) {
		return
	}
	for _, entry := range fact.Entries {
		l.entries[entry] = true
	}
	for _, need := range fact.Needs {
		l.uses = append(l.uses, Use{Need: need, Object: l.lookUp(need.Name)})
	}
}

// lookUp returns the object with a full name, if this package imports its package directly.
func (l *Listing) lookUp(fullName string) types.Object {
	name := fullName[strings.LastIndex(fullName, ".")+1:]
	for _, imported := range l.Pkg.Imports() {
		if object := imported.Scope().Lookup(name); source.FullName(object) == fullName {
			return object
		}
	}
	return nil
}

// Has reports whether something is known about a name.
func (l *Listing) Has(sort Sort, name string) bool {
	return l.entries[Entry{sort, name}] || l.entries[Entry{sort, everything}]
}

func (l *Listing) add(sort Sort, name string) { l.entries[Entry{sort, name}] = true }

// Judge returns the first use of each thing that the app lacks, and exports the package's fact. It
// forgets the uses that the program has excused.
func (l *Listing) Judge(isExcused func(Use) bool) (unlisted []Use) {
	fact := &Fact{}
	for _, use := range l.uses {
		switch {
		case l.Has(use.Sort, use.Name) || isExcused(use):
		case l.seesWholeApp(use.Need):
			unlisted = append(unlisted, use)
			l.add(use.Sort, use.Name) // one report is enough, also for the importers
		case !slices.Contains(fact.Needs, use.Need): // two imports may hand on the same need
			fact.Needs = append(fact.Needs, use.Need)
		}
	}
	// The go command caches facts by their bytes, so the order must not be that of a map.
	fact.Entries = slices.SortedFunc(maps.Keys(l.entries), func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Sort, b.Sort), cmp.Compare(a.Name, b.Name))
	})
	if len(fact.Entries) > 0 || len(fact.Needs) > 0 {
		l.ExportPackageFact(fact)
	}
	return unlisted
}

// seesWholeApp reports whether no importer of this package could still meet a need.
func (l *Listing) seesWholeApp(need Need) bool {
	switch {
	case !l.Has(inApp, need.Kind):
		return false // the app is built further up, or in another program
	case l.Pkg.Name() == "main":
		return true
	}
	return !l.Has(inOpenApp, need.Kind)
}
