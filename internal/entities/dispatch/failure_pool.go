package dispatch

import (
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// failurePool bounds the memory for the errors of the calls of one type. Calls share an error only if
// theirs are equal, since it may name a customer, and Done may store it.
type failurePool struct {
	newest *errkind.Error
	byText map[string][]*errkind.Error // those kept since maxFailing calls fail; they differ in their kinds
	seen   map[uint64]int              // how many of those have each kind
	listed []error
}

// Once the pool has mostPooledTexts, a call with yet another text gets textNotKept.
const (
	mostPooledTexts = 1024
	textNotKept     = "its error was not kept, since very many calls fail with different errors"
)

// keep returns what a call keeps of the failure of its try, while some number of calls are failing.
// Its earlier failure may be nil.
func (p *failurePool) keep(failure, earlier *errkind.Error, failing int) *errkind.Error {
	if p.newest == nil || p.newest.Text != failure.Text || !slices.Equal(p.newest.Kinds, failure.Kinds) {
		p.newest = failure
	}
	switch {
	case failing < maxFailing:
		p.byText = nil
		p.seen = nil
		return p.newest
	case len(p.byText) < mostPooledTexts || p.byText[failure.Text] != nil:
		return p.share(failure)
	}
	kinds := p.common(failure)
	if earlier != nil && slices.Equal(p.common(earlier), kinds) {
		return earlier
	}
	return p.share(&errkind.Error{Text: textNotKept, Kinds: kinds})
}

// common returns the kinds of a failure that are listed, are marks, or recur in the pool. Another stands for a text
// that may be as rare as the failure's own, and would let the pool grow without end.
func (p *failurePool) common(failure *errkind.Error) []uint64 {
	listed := errkind.KindsOf(errkind.Portable(failure, p.listed))
	isRare := func(kind uint64) bool { return p.seen[kind] < 2 && !slices.Contains(listed, kind) }
	return slices.DeleteFunc(slices.Clone(failure.Kinds), isRare)
}

// share returns the pool's copy of a failure.
func (p *failurePool) share(failure *errkind.Error) *errkind.Error {
	alike := p.byText[failure.Text]
	for _, kept := range alike {
		if slices.Equal(kept.Kinds, failure.Kinds) {
			return kept
		}
	}
	p.byText = setIn(p.byText, failure.Text, append(alike, failure))
	for _, kind := range failure.Kinds {
		p.seen = setIn(p.seen, kind, p.seen[kind]+1)
	}
	return failure
}

// explain returns the failure of a call for the status, where an operator needs a real error.
func (p *failurePool) explain(kept *errkind.Error) error {
	if kept.Text != textNotKept {
		return kept
	}
	return fmt.Errorf("%w, such as: %w", kept, p.newest)
}
