package admission

import (
	"context"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/landing"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// A draft holds the messages of its steps as bytes, and may land after a deploy. They are then like messages that
// wait for their sink: no release may begin that would misread them, or that lacks their output.

// outputsLost returns what a program would lose of the messages that some outputs have had, by their names.
func outputsLost(stored []ledger.Output, p ledger.Program) map[string][]string {
	lost := map[string][]string{}
	for _, o := range stored {
		i := slices.IndexFunc(p.Outputs, func(own ledger.Output) bool { return own.Name == o.Name && !own.Result })
		switch {
		case o.Result: // no command emits to it
		case i < 0:
			lost[o.Name] = []string{"the app no longer has this output"}
		default:
			if changes := codec.ShapeChanges(o.Shape, p.Outputs[i].Shape); changes != nil {
				lost[o.Name] = changes
			}
		}
	}
	return lost
}

func errMessages(output string, changes []string, remedy string) error {
	return &backend.TypeError{Value: fmt.Sprintf("message of output %q", output), Changes: changes, Remedy: remedy}
}

// judgeDrafts returns an error if a stored draft has a message that the program could not pass on. Whether its root
// has committed does not matter, since that may still do so.
func (a judge) judgeDrafts(ctx context.Context, store deploy.Store, p ledger.Program) error {
	// The store is marked a moment after its first hold, so a crash may come between.
	if a.Extension == nil || !a.Extension.HasAtomic && !store.Record.Steering.Holds {
		return nil
	}
	lost := outputsLost(store.Record.Outputs, p)
	if len(lost) == 0 {
		return nil
	}
	return store.Show(ctx, deploy.Judge{OnlyWaking: true, State: func(key, value []byte) error {
		if !landing.HasDraft(value) {
			return nil
		}
		pending, err := scan.PendingIn(string(key), value)
		if err != nil {
			return err
		}
		for _, d := range work.Of(pending).Drafts() {
			if err := judgeMessages(&d, lost); err != nil {
				return err
			}
		}
		return nil
	}})
}

func judgeMessages(d *work.Draft, lost map[string][]string) error {
	const remedy = "a draft of the transaction of %s in %.200q holds such a message: let the old program run " +
		"without new atomic commands until sheaf pending --only draft shows none, then start this one"
	for _, l := range d.Layers {
		for _, m := range l.Messages {
			if changes := lost[m.Output]; changes != nil {
				return errMessages(m.Output, changes, fmt.Sprintf(remedy, d.Transaction.Command, d.Transaction.Root))
			}
		}
	}
	return nil
}

// stopForDrafts returns why a program cannot roll beside an earlier version with some outputs. The members of that
// would go on drafting messages after [judge.judgeDrafts].
func (a judge) stopForDrafts(version int, outputs []ledger.Output, p ledger.Program) error {
	if a.Extension == nil || !a.Extension.HasAtomic || version >= a.Version {
		return nil
	}
	const remedy = "transactions of version %d may go on drafting such messages: close all members first, " +
		"or keep this output, and add another for the new type"
	lost := outputsLost(outputs, p)
	for _, o := range outputs {
		if changes := lost[o.Name]; changes != nil {
			return errMessages(o.Name, changes, fmt.Sprintf(remedy, version))
		}
	}
	return nil
}
