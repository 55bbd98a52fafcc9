package pending

// This file says what an item is to a transaction; see transaction.go.

// Role says that in a word. The tools print it.
type Role string

// The roles.
const (
	NoRole      Role = ""
	AsRoot      Role = "root"        // the atomic command, until it has decided; also while it waits to begin anew
	AsCommitted Role = "committed"   // the same afterwards, or a draft whose root has committed
	AsDraft     Role = "draft"       // any other draft
	AsJoiner    Role = "participant" // the step of a transaction in its receiver, queued or with steps of its own
	AsLanding   Role = "landing"
	AsReserving Role = "reservation" // the step of a root, or that step in its receiver
	AsVacancy   Role = "vacancy"     // keeps a place in a queue for a reservation
	AsSpared    Role = "spared"      // a timer that a transaction has cancelled before it has stepped back
)

// Role returns that of the item.
func (x *Item) Role() Role {
	w := x.Wait()
	switch {
	case IsStep(x.From) && x.Name == LandingName:
		return AsLanding
	case IsStep(x.From) && x.Name == ReservationName:
		return AsReserving
	case IsStep(x.From):
		return NoRole // its holder has the role
	case w.Flags.Has(Committed):
		return AsCommitted
	case w.Transaction == "":
		return NoRole
	case x.From == Drafted:
		return AsDraft
	case x.Name == ReservationName && x.Head.Step == 0:
		return AsVacancy
	case x.Name == ReservationName:
		return AsReserving
	case w.Flags.Has(Joins):
		return AsJoiner
	case x.Sort() == Timer && x.Head.Failure == nil:
		return AsSpared
	case x.Sort() == Timer:
		return NoRole // an operator has failed it since
	}
	return AsRoot
}

// Root returns the key of the entity that decides for the item; empty if it has no role.
func (x *Item) Root() string {
	if root := x.Transaction().Root; root != "" || x.Role() == NoRole {
		return root
	}
	return x.Key // a root keeps no transaction after its commit, and its steps have none of their own
}

// Transaction returns that of the item, which is zero if it has none.
func (x *Item) Transaction() Transaction { return ParseTransaction(x.Wait().Transaction) }

// IsBare reports whether the item has no fields, since it stands for no command of the program.
func (x *Item) IsBare() bool {
	return x.IsSleep() || x.From == Drafted || x.Name == LandingName || x.Name == ReservationName
}

// String says in a few words why a holder gives its transaction up; nothing if it does not.
func (r Retreat) String() string {
	switch r {
	case 0:
		return ""
	case Restarts:
		return "to begin anew"
	case Stalled:
		return "to let others go first"
	case Faulted:
		return "after a fault"
	}
	return "since it was stopped"
}
