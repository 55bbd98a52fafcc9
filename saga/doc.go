// Package saga runs several steps in order, and undoes them in reverse if one fails. A saga is a kind
// of entity with a field of type [State], and its steps are declared:
//
//	type Trip struct {
//		Saga               saga.State
//		City, Ticket, Room string
//	}
//
//	in, err := sheaf.Open(ctx, cfg, entity.NewApp[kinds]("trips", saga.New(30*24*time.Hour,
//		saga.Call("flight", bookFlight, cancelFlight, limits),
//		saga.Call("hotel", bookRoom, cancelRoom, limits),
//		saga.Wait[Trip]("approval", 24*time.Hour),
//	)))
//	err = entity.Tell(ctx, in, "17", saga.Start[Trip]{Input: Trip{City: "Oslo"}})
//	err = entity.Tell(ctx, in, "17", saga.Signal[Trip]{Step: "approval"})
//	trip, err := saga.Result[Trip](ctx, in, "17")
//
// [Start], [Signal] and [Cancel] are commands like any other, so they can also come from a source,
// over HTTP, or from another entity.
//
// Whatever crashes, a saga ends with all of its steps done, or with all undone that may have had an
// effect. One step or undoing is under way at a time. An undoing that fails is a problem in the status,
// and is tried until it succeeds or an operator ends it.
package saga
