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
// An entity can [Send] commands to others, also after a delay, and [Call] other services. Sheaf commits
// these together with the state, so each sent command and each result is applied exactly once, whatever
// crashes. A command that returns an error or panics has no effect.
//
// A command can also wait for another entity or a service, and then answer: see [Step].
//
// A caller that retries its own command needs an idempotency key: see [AskOnce].
package entity
