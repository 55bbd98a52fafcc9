// Package entity runs durable actors of several kinds in one app. Each kind has its own type of
// state. Each command is a type, whose method names the kind that takes it and the type of its reply.
//
//	type Shop struct{ Order *Order; Stock *Stock } // a field for each kind
//
//	func (c Restock) Answer(t *entity.Turn, s *Stock) (int, error) { s.Left += c.N; return s.Left, nil }
//
//	in, err := sheaf.Open(ctx, cfg, entity.NewApp[Shop]("shop", entity.Answers[Restock]()))
//	left, err := entity.Ask(ctx, in, "pen", Restock{N: 5})
//
// The instance of any member is all that a program needs to [Tell], [Ask], [Get] and [Await] any entity.
//
// An entity can [Send] commands to others, also after a time, and [Call] the outside. All of that is
// sealed with its state, so each command and each result counts exactly once, whatever crashes. A
// command does all of it, or nothing if it returns an error or panics.
package entity
