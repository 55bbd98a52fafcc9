package pending

import "strings"

// This file reads what earlier releases of Sheaf have stored.

// waitsWithoutSender reports whether an item that names no sender is a command that waits, and no timer.
// Release v0.3.0 stored no senders. Such a command has no number there, or was due in vain.
func (x *Item) waitsWithoutSender() bool { return x.Timer == 0 || x.Repeats != 0 }

// Up to release v0.8.0 a request could name the id of its call. A saga's retry then kept no steps, and relied on
// repeating that id. The store does not say whether a retry has done so.
const (
	// withNamed is only in the bytes of a [Wait]. After the course comes a text with a line for each such call with
	// an Undo. The line begins with a plus if the call was not taken back.
	withNamed Flags = 1 << 28
	// UnknownCalls marks a command that may have made calls under such ids, in a try of which nothing is kept.
	UnknownCalls Flags = 1 << 29
	// UnknownVoids says that one of these calls has an Undo, and was not taken back.
	UnknownVoids Flags = 1 << 30
)

func flagsOfNamed(lines string) Flags {
	if strings.Contains("\n"+lines, "\n+") {
		return UnknownVoids
	}
	return 0
}

// FlagsOfRetry returns the flags that follow from the stored fault of a command that waits for its next try.
func FlagsOfRetry(fault string) Flags {
	if strings.HasSuffix(fault, " (each try repeats its steps)") {
		return UnknownCalls
	}
	return 0
}

// IsStray reports whether the field From of an item is that of a refusal which release v0.8.0 could not deliver. Such
// a one has a line of its own, and its [Wait] has the key of the entity that has refused.
func IsStray(from string) bool { return strings.HasPrefix(from, "refusal ") }
