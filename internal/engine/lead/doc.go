// Package lead is what an instance does while it coordinates.
//
// [Leading] begins and ends leaderships. Each has the coordinator, which is the actor that creates the records; the merger, if the app
// has results; and one outlet for each output, which passes sealed messages to its sink. The outlets of a leadership begin only after
// those of the one before have ended (I6). Package actors has the whole picture.
package lead
