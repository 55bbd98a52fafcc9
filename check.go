package sheaf

import (
	"context"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/admission"
	"github.com/sheaf-go/sheaf/internal/member/settings"
)

// ErrDescription says that a text is not one that [Describe] has returned.
var ErrDescription = deploy.ErrDescription

// Verdict says how a release can follow the one that runs. If the first three fields are nil, members
// can be replaced one at a time, forward and back.
type Verdict struct {
	// Refusal is the error that [Open] would return. If it is set, the other fields are not.
	Refusal error
	// NeedsStop is why all members of a cluster must be closed before the first new one starts. It does
	// not concern a single process.
	NeedsStop error
	// Irreversible is why the running release is refused once this one has stored something.
	//
	// A release is irreversible if it changes App.Version or a stored type without
	// [App].Reversible. Even with Reversible, it is irreversible in these cases:
	//   - It has a new migration, or raises App.Version and has App.Migrate or its own StateCodec.
	//   - It removes a field, a command, a kind, or a saga's step or condition.
	//   - It widens a number or an array.
	//   - It adds a field to a struct whose unknown fields the running release would lose; see
	//     [Unknown].
	//   - It adds a field to the key of a map, or to a struct with the CBOR option toarray.
	//   - It adds a field whose name differs from another only in case, as ID and Id do.
	//   - It adds a field to a command, a request or a result that is itself a protobuf message.
	//   - It adds a case to a oneof of a message inside a state.
	//
	// Sheaf cannot check a type that encodes itself, nor a oneof in a protobuf message that is the
	// whole state. If you change either so that the old code would misread it, turn Reversible off
	// for that release.
	Irreversible error
	// Unchecked lists what the verdict assumes, since the check could not see it.
	Unchecked []string
	// Warnings lists what goes wrong for some callers, although the release may run.
	//
	// [Check] warns if entities keep replies for [AskOnce] that the release cannot read. A stored reply
	// does not name its question, so there is no warning if another question of that kind could read it.
	// The replies of a stream app have no declared type, and are not checked.
	//
	// For a release that is to return after a later one, Check also counts the commands that it could not continue.
	Warnings []string
}

// String returns the verdict as sentences, one in each line. "The release rolls" means that members
// can be replaced one at a time.
func (v Verdict) String() string {
	if v.Refusal != nil {
		return fmt.Sprint("the release is refused: ", v.Refusal)
	}
	lines := []string{"the release rolls", "it can be taken back"}
	if v.NeedsStop != nil {
		lines[0] = fmt.Sprint("the release needs a stop of the cluster: ", v.NeedsStop)
	}
	if v.Irreversible != nil {
		lines[1] = fmt.Sprint("it cannot be taken back: ", v.Irreversible)
	}
	for _, warning := range v.Warnings {
		lines = append(lines, "warning: "+warning)
	}
	for _, assumed := range v.Unchecked {
		lines = append(lines, "not checked: "+assumed)
	}
	return strings.Join(lines, "\n")
}

// Check says what [Open] would make of a release on the store of a config. It converts each stored
// value, and writes nothing, so it may run beside the program. An error says that there is no verdict,
// as for an invalid app, or a store that is missing or fails. It is then also the [Verdict].Refusal.
func Check[K Key, E, S any](ctx context.Context, cfg Config, app App[K, E, S]) (Verdict, error) {
	v, err := admission.CheckStore(ctx, (&setup[K, E, S]{App: app}).describe(), settings.Config(cfg))
	return Verdict(v), err
}

// CheckBackup is [Check] for the store that [Restore] would make of the backup with a number (0: the
// newest), in a backup location.
func CheckBackup[K Key, E, S any](
	ctx context.Context, from backend.Config, number uint64, app App[K, E, S],
) (Verdict, error) {
	v, err := admission.CheckBackup(ctx, (&setup[K, E, S]{App: app}).describe(), from, number)
	return Verdict(v), err
}

// Describe returns the version and the types of an app as text, for [CheckDescription]. Commit the
// description of the release that runs.
func Describe[K Key, E, S any](app App[K, E, S]) ([]byte, error) {
	return admission.Describe((&setup[K, E, S]{App: app}).describe())
}

// CheckDescription is [Check] for the release that is to follow a described one. It has no store, so
// what depends on stored values is in [Verdict].Unchecked.
func CheckDescription[K Key, E, S any](running []byte, app App[K, E, S]) (Verdict, error) {
	v, err := admission.CheckDescription((&setup[K, E, S]{App: app}).describe(), running)
	return Verdict(v), err
}
