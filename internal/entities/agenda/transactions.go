package agenda

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file tells an operator what an order does to a transaction. Only its root decides, and only once (I34).

// CheckTransaction refuses an item whose end would tear its transaction.
func CheckTransaction(x *pending.Item) error {
	const (
		undecided = "a draft, which only its root can end: abort the command %s in entity %q instead, " +
			"whose id sheaf pending --list --only holding shows"
		decided = "%s of a transaction that has committed in entity %q, so no order can end it: " +
			"sheaf why shows what keeps it from landing"
	)
	var why string
	switch role := x.Role(); {
	case role == pending.AsDraft:
		why = fmt.Sprintf(undecided, x.Transaction().Command, x.Root())
	case role == pending.AsLanding:
		why = fmt.Sprintf(decided, pending.LandingName, x.Root())
	case role == pending.AsCommitted && x.Sort() == pending.Draft:
		why = fmt.Sprintf(decided, "a draft", x.Root())
	case role == pending.AsCommitted:
		why = fmt.Sprintf(decided, "the root", x.Root())
	default:
		return nil
	}
	return fmt.Errorf("item %s of entity %q is %s", x.ID(), x.Key, why)
}

// effectInTransaction says what follows from any order that ends an item. It is empty if the item fares as it would
// outside a transaction.
func effectInTransaction(x *pending.Item) string {
	switch role, holds := x.Role(), x.From == pending.Holder; {
	case role == pending.AsRoot && holds:
		return "Unless it commits first, the command is refused, and its whole transaction is rolled back: " +
			"no step has happened, so nothing needs a compensation."
	case role == pending.AsJoiner && holds:
		return fmt.Sprintf("The step is refused, and rolled back with its own steps. "+
			"The rest of the transaction of %q may go on.", x.Root())
	case role == pending.AsVacancy:
		return "Its transaction loses this place, and queues again at the end."
	}
	return ""
}
