package entity

import (
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/entities/items"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// The last part of a command gives the reply, which is read as that of the first. Continue checks that
// their types agree, but a later release may change one of them while the command waits.

// judgeParts returns why the release would misread the reply of a later part among some items, or nil.
func (l *listing) judgeParts(all []items.Item, x *inside.Trial) error {
	kind := kindIn(x.Key)
	for i := range all {
		p := &all[i]
		if !owesReply(p) || slices.Contains(x.Ordered, p.ID()) {
			continue
		}
		asked := p.Course().Question
		if x.Opens && x.Admitted && asked.Version < pending.StampOf(x.Version) {
			continue // an older member has begun it after the check, and no other release may be left to run
		}

		// Nobody can wait for a question that is gone, and judgeCommand has found a part that is.
		first, part := l.byName[partName{kind, asked.Name}], l.byName[partName{kind, p.Name()}]
		if first == nil || first.replyType == nil || part == nil || part.replyType == first.replyType {
			continue
		}
		const change = "the command %s waits in its part %s, which does not reply with a %v"
		return &backend.TypeError{
			Value:   "state",
			Changes: []string{fmt.Sprintf(change, asked.Name, p.Name(), first.replyType)},
			Remedy:  "give both the same type of reply, or end the command with sheaf drop-pending",
		}
	}
	return nil
}

// owesReply reports whether an item is a later part whose reply a new release may get: in a step, or for a
// request that is repeated with its id.
func owesReply(p *items.Item) bool {
	if !p.KeepsSender() || p.Course().Question.Name == "" || p.Head().Failure != nil {
		return false
	}
	return p.Head().Step != 0 || !receipt.Ticket(p.Wait().Claim).IsMadeUp()
}
