package explain

import today "github.com/sheaf-go/sheaf/internal/entities/explain"

type (
	Action = today.Action
	Entity = today.Entity
	List   = today.List
	Offer  = today.Offer
	Verb   = today.Verb
)

const (
	Cancel = today.Cancel
	Fail   = today.Fail
	Pause  = today.Pause
	Resume = today.Resume
	Retry  = today.Retry
	Signal = today.Signal
)

var KeyText = today.KeyText

// Stuck has only the field that a client of that release reads.
type Stuck struct{ Groups []today.Group }
