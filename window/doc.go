// Package window has windows ([Aggregate]), a [Join] within a time, events in the order of their times
// ([InOrder]), and keys that expire ([Expiry]). Each gives you a type of state, and the functions Update
// and Wake for a [sheaf.App]. Named [Timers] and [Rolling] sums are fields for a state of your own.
//
//	perHour := window.Aggregate[string, Click, int]{
//		Windows: window.Tumbling(time.Hour),
//		Add:     func(n *int, _ Click) { *n++ },
//		Close:   func(t *sheaf.Turn, page string, w window.Span, n int) { counts.Emit(t, Count{page, w.Start, n}) },
//	}
//	app := sheaf.App[string, Click, window.Open[int]]{Name: "clicks", KeyOf: …, TimeOf: …, Update: perHour.Update, Wake: perHour.Wake, Outputs: …}
//
// The time is [sheaf.Turn.Now], in whole milliseconds: event time if the app has TimeOf, and otherwise the
// machine's clock. All these types except Rolling use the one timer of their key, so the app must not
// call Turn.WakeAt itself. If a timer or a waiting event returns an error, only that one is undone.
//
// A state may be one field of yours. The key then stays while another field is not zero or empty.
// If several such fields are in use, they share the timer, so let the app's Wake call the Wake of each.
// It may then run when nothing is due.
// The fields of the states are exported only so that they can be stored.
//
// # Failures
//
// If one of your functions panics, the turn of its key changes nothing, and waits for a fix. App.TurnTimeout
// applies to each call separately. A message above 1 MiB counts as a panic, unless an event causes it.
//
// An event within an [InOrder] or an [Expiry] waits in the key's state, and sheaf pending shows only the key's timer.
// Do not drop that timer: the event would stay, and hold up the events behind it.
//
// But with App.RejectTo or App.DeadLetter nothing waits. Sheaf then rejects only what is at fault, and drops
// the messages of the failed call. The key's other windows, events and timers continue.
//
//	Function                  Sheaf rejects                   The reason names
//	Close                     the window, with its value      key and span
//	Running                   the call; the event is applied  key and span
//	Add, Merge, Match, Apply  the event                       source and position
//	LeftAlone, RightAlone     the call                        key, side and time
//	Expired                   the call; the key expires       key and time
//	a loop over Timers.Due    the timer                       key and timer
//
// # Recipes
//
// There are only windows of time, and no custom triggers. Write anything else in your own state,
// inside an [InOrder] if the times of the events must decide their order:
//   - For the sum of a key's last four events, keep their values in a slice, and drop the oldest.
//     For one result per four events, emit only when the slice is full, and then empty it.
//   - For a window that an event ends, such as a sale, keep the sum. At the last event, emit it and
//     delete the key. If that event may never come, also set a timer, and do the same in Wake.
//   - For a period such as Monday to Friday, keep the total, and set a timer for the period's end.
//   - To measure the time in a status, keep the status and the time at which it began. When the
//     status changes, emit the difference. For the current status, subtract that time from the
//     present.
//   - To match a pattern of events, write a state machine.
//
// For several sizes or groupings in one app, give each its own key with App.KeysOf, such as
// "hour/home" and "week/home". In Update and Wake, choose the [Aggregate] by the key, as
// TestHoursAndWeeksInOneApp in examples/faq does. To build daily windows from hourly windows, feed a
// second app. Do not send the hourly results to a key of the same app, where they may arrive late.
//
// For the top ten users of a window, count with the user as the key, and let Close emit the user,
// the count and the window's start to a second app. There, give all events one key, take the
// window's start as the event time, use the same tumbling windows, and let Add keep the ten highest
// counts. Set that app's Lateness to the first app's Grace. Both apps need event time. If there are
// few users, one app with one key is enough: count them in a map, and sort them in Close.
//
// # Cost
//
// The work for a key grows about linearly with its windows, timers and waiting events
// (BenchmarkOneKey). But Sheaf encodes the whole key in each epoch in which it changes, and after
// several panics in one epoch, before each event or timer. So it does while errors keep coming, such as
// [ErrLate], unless App.Update and App.Wake are themselves methods of this package, or App.ChecksFirst is set.
// An insertion shifts the key's other
// windows, timers or joined events in memory, as in a slice.
package window
