package sqlsink

import (
	"context"
	"database/sql"
	"strings"
	"unicode"

	"github.com/sheaf-go/sheaf/merger"
)

// search looks for the cause of a failure that a batch has had twice.
//
// It rolls its transactions back, unless the commit was what failed. Only a commit checks a
// deferred constraint, so then it stores the messages that pass.
type search[M any] struct {
	sink  *Sink[M]
	last  *lastTry
	at    stage
	batch []merger.Messages[M]
}

// verdict is the end of one transaction of a search.
type verdict int

const (
	passes  verdict = iota
	repeats         // it fails as the whole batch did
	unclear         // another error hides the answer
)

// culprit returns the message with which the batch begins to fail; zero if none is to blame, or
// other errors hide it.
func (s search[M]) culprit(ctx context.Context, all []merger.Message[M]) (none merger.MessagePosition) {
	if s.at == atEnd && !s.commitsNothing(ctx, s.batch[0].After) {
		return none // such as a database that is locked
	}
	good, bad := 0, len(all) // so many of the first messages pass, and fail
	for bad-good > 1 {
		n := (good + bad) / 2
		switch s.try(ctx, *s.last, s.upTo(good, n)) {
		case passes:
			good = n
		case repeats:
			bad = n
		case unclear:
			return none
		}
	}
	if !s.isGuilty(ctx, s.upTo(good, bad)) {
		return none
	}
	return all[good].Position
}

// upTo returns the messages before index n that are not stored, if so many have passed.
func (s search[M]) upTo(passed, n int) []merger.Messages[M] {
	if s.at == atEnd {
		return between(s.batch, passed, n)
	}
	return between(s.batch, 0, n)
}

// isGuilty reports whether the last message of a part makes it fail, and not its size.
func (s search[M]) isGuilty(ctx context.Context, part []merger.Messages[M]) bool {
	last := part[len(part)-1]
	switch {
	case s.at == atEnd:
		return s.try(ctx, *s.last, part) == repeats && s.commitsNothing(ctx, last.After)
	case s.at == inPanic:
		return true
	}

	// The database may limit a statement: give that message a call of its own.
	smaller := *s.last
	smaller.most = len(last.All) - 1
	if s.last.most > 0 {
		smaller.most %= s.last.most
	}
	if smaller.most == 0 { // it is the first of its call already
		return true
	}
	result := s.try(ctx, smaller, part)
	if result == passes {
		s.last.most = smaller.most
	}
	return result == repeats
}

// commitsNothing reports whether a transaction without messages can be committed at a position.
func (s search[M]) commitsNothing(ctx context.Context, at merger.MessagePosition) bool {
	return s.try(ctx, *s.last, []merger.Messages[M]{{Output: s.batch[0].Output, After: at}}) == passes
}

func (s search[M]) try(ctx context.Context, with lastTry, part []merger.Messages[M]) verdict {
	end := (*sql.Tx).Rollback
	if s.at == atEnd {
		end = (*sql.Tx).Commit
	}
	at, err := s.sink.transact(ctx, &with, part, end)
	switch {
	case err == nil:
		return passes
	case at == s.at && withoutDigits(err.Error()) == withoutDigits(s.last.why):
		return repeats
	default:
		return unclear
	}
}

// withoutDigits makes errors equal that differ only in a count of parameters or the number of a row.
func withoutDigits(text string) string {
	return strings.Join(strings.FieldsFunc(text, unicode.IsDigit), "")
}
