package drill

// BookingEvery says which events of the log begin a command whose steps have an Undo.
const BookingEvery = 400

// IsRefused reports whether the booking of an event fails after its steps, which are then taken back.
func IsRefused(event int64) bool { return event/BookingEvery%2 == 1 }

// LastingUndo names the call of an undoing that fails until the log has an end.
func LastingUndo() string { return PollOf(BookingEvery, "cancel") }

// Room is what the steps of a booking and their undoings have left in another entity.
type Room struct {
	Taken, Returned     int
	TakenBy, ReturnedBy Release
}
