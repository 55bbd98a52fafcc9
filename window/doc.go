// Package window provides what most apps with time need: windows, a join within a time, keys that expire, and named timers. Each is a state
// with functions for [sheaf.App]'s Update and Wake, and uses only the public API of Sheaf.
//
//	perHour := window.Aggregate[string, Click, int]{
//		Windows: window.Tumbling(time.Hour),
//		Add:     func(n *int, _ Click) { *n++ },
//		Close:   func(t *sheaf.Turn, page string, w window.Span, n int) { counts.Emit(t, Count{page, w.Start, n}) },
//	}
//	app := sheaf.App[string, Click, window.Open[int]]{Name: "clicks", KeyOf: …, TimeOf: …, Update: perHour.Update, Wake: perHour.Wake, Outputs: …}
//
// The time is [sheaf.Turn.Now], in whole milliseconds: event time if the app has TimeOf, and otherwise the machine's clock. Each of these
// types sets the one wake-up of its key, so the app must not set it too.
//
// The fields of the states are exported only so that they can be stored.
package window
