// Package saga runs several steps in order, and compensates them in reverse if one fails. A saga is a
// kind of entity with a field of type [State], and its steps are declared:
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
// A step may also let time pass, with [Sleep], and [If] skips a step unless a condition holds.
//
// A saga either completes its steps, or runs the compensation (in the API, the undoing) of each step
// that may have had an effect, even if the process crashes in between. It runs one step or compensation
// at a time. A compensation that fails is a status warning, and is retried until it succeeds. If an
// operator ends it instead, its step is [Abandoned], and may still stand.
package saga
