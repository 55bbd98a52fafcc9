package codec

import (
	"reflect"
	"slices"
	"strings"
)

// Structs of package saga lie inside the app's kinds and commands, and v0.4.0 listed their fields in
// the shapes. Members of one App.Version refuse each other unless their shapes are equal. So those
// lines stay as they were released, and no later field gets one. Like a new field of an envelope, it
// is guarded by the store's level instead.
//
// The same holds for the dead letter, which is the message of an output. An older release that decodes
// one only loses the number of an inlet's message, which its position also tells.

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
	released, frozen := releasedSagaFields()[name]
	return frozen && !slices.Contains(released, field)
}

// releasedSagaFields returns the fields of v0.4.0, by struct. Never add one.
func releasedSagaFields() map[string][]string {
	return map[string][]string{
		"State":     {"ID", "Status", "Steps", "Failure", "Private"},
		"private":   {"Token", "Input", "Timer", "Kinds"},
		"StepState": {"Name", "Sort", "Status", "Failure", "Signalled", "Permanent"},

		"Start":     {"Input", "Key"},
		"Signal":    {"Step", "Set"},
		"Cancel":    {"Reason"},
		"signalled": {"Step"},
		"timeUp":    {},
		"removal":   {},
		"outcome":   {"Refused", "Text", "Kinds"},

		"doRequest":   {"Step", "ID", "Insists", "Data"},
		"changes":     {"Fields", "Data"},
		"undoRequest": {"Step", "ID", "Undone", "Data"},
	}
}
