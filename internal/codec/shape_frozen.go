package codec

import (
	"reflect"
	"slices"
	"strings"
)

// Structs of package saga lie inside the app's kinds and commands, and stored shapes list some of their
// fields. The shape of a program must not change with the release of Sheaf, since members of one
// App.Version refuse each other unless their shapes are equal. So those lines are frozen, and no later
// field gets one. Like a new field of an envelope, it is guarded by the store's format instead.
//
// The same holds for the dead letter, which is the message of an output.

const (
	rootPackage = "github.com/sheaf-go/sheaf"
	sagaPackage = rootPackage + "/saga"
)

// isLaterField reports whether a struct of the library has gained a field after its lines were frozen.
func isLaterField(t reflect.Type, field string) bool {
	name, _, _ := strings.Cut(t.Name(), "[") // without its type arguments
	if t.PkgPath() == rootPackage && name == "DeadLetter" {
		return field == "Message"
	}
	if t.PkgPath() != sagaPackage {
		return false
	}
	listed, frozen := listedSagaFields()[name]
	return frozen && !slices.Contains(listed, field)
}

// listedSagaFields returns the fields that a shape lists, by struct. Never add one.
func listedSagaFields() map[string][]string {
	return map[string][]string{
		"State":     {"ID", "Status", "Steps", "Failure", "Private"},
		"private":   {"Token", "Input", "Timer", "Kinds"},
		"StepState": {"Name", "Sort", "Status", "Failure", "Signalled", "Permanent"},

		"Start":      {"Input", "Key"},
		"olderFlags": {},
		"Signal":     {"Step", "Set"},
		"Cancel":     {"Reason"},
		"signalled":  {"Step"},
		"timeUp":     {},
		"removal":    {},
		"outcome":    {"Refused", "Text", "Kinds"},

		"doRequest":   {"Step", "ID", "Insists", "Data"},
		"changes":     {"Fields", "Data"},
		"undoRequest": {"Step", "ID", "Undone", "Data"},
	}
}
