package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/zeebo/xxh3"
)

// An outage fails many calls of a type with the same error. An operator can retry or fail them in one action.

// Shared selects the calls that an operator has seen under one error.
type Shared struct {
	Type   string
	Digest string // see [DigestOf]
	Until  int64  // they were made up to this time, in milliseconds since 1970
}

// DigestOf returns what stands for the text of an error in an action.
func DigestOf(failure string) string { return strconv.FormatUint(xxh3.HashString(failure), 36) }

// SharedCall is one of those calls.
type SharedCall struct{ Key, ID string }

// SharedError is the last error of several calls in a [Group].
type SharedError struct {
	Error  string
	Count  int
	Offers []Offer
}

// mostShared bounds the errors of a group: each may have the id of its request.
const mostShared = 5

// ErrorTally counts the calls of one type by the text of their last error.
type ErrorTally map[string]errorCount

type errorCount struct {
	calls  int
	key    string // the least of their entities, which remembers the id of an action
	newest int64  // when the last of them was made
	steps  bool   // a command waits for one of them
}

// Add counts the call of an entity that was made at a time, and may be a step of a command.
func (t ErrorTally) Add(failure, key string, made int64, isStep bool) {
	c := t[failure]
	t[failure] = errorCount{c.calls + 1, min(cmp.Or(c.key, key), key), max(c.newest, made), c.steps || isStep}
}

// Commonest returns the errors that most calls of a type share.
func (t ErrorTally) Commonest(callType string) (all []SharedError) {
	maps.DeleteFunc(t, func(_ string, c errorCount) bool { return c.calls < 2 })
	texts := slices.SortedFunc(maps.Keys(t), func(a, b string) int {
		return cmp.Or(cmp.Compare(t[b].calls, t[a].calls), cmp.Compare(a, b))
	})
	for _, text := range texts[:min(len(texts), mostShared)] {
		all = append(all, SharedError{Visible(text), t[text].calls, t[text].offers(callType, text)})
	}
	return all
}

func (c errorCount) offers(callType, failure string) []Offer {
	on := func(v Verb) Action {
		return Action{Verb: v, Key: KeyText(c.key), Target: callType, Since: c.newest, Error: DigestOf(failure)}
	}
	calls := fmt.Sprintf("the calls of %s whose last error is %.200q", callType, failure)
	retry := "Ends the backoff of " + calls + ". The limits of their type still hold."
	takers := "Each Done gets it."
	if c.steps {
		takers = "The command that waits for a call gets it, or else its Done."
	}
	fail := "Ends " + calls + " with an error. " + takers + " A saga undoes its steps, or abandons a " +
		"compensation, which you must then do by hand. An attempt may have had an effect. You cannot take this back."
	return []Offer{
		{Action: on(RetryAll), Label: "Retry all", Hint: hintRetryAll, Effect: retry},
		{Action: on(FailAll), Label: "Fail all", Hint: hintFailAll, Effect: fail, Input: "Reason"},
	}
}
