package queues

// Search keeps the app's time from jumping before a new activation has found the queues that hold it.
//
// An entity that holds the time keeps its wake-up one millisecond ahead of that. So the activation lets
// the time take only this one step at first. Each such entity then has a turn, even if it is in a table.
//
// The zero value is a search that has ended.
type Search struct {
	step    int64 // the time of those wake-ups
	givesUp int64 // by the machine's clock; 0 until the time has taken the step
}

// NewSearch begins the search of an activation.
func NewSearch(appTime int64) Search { return Search{step: appTime + 1} }

// HeldTime returns the time that the app may not pass; 0 once the search has ended.
func (s *Search) HeldTime() int64 { return s.step }

// Woken follows the wake-ups that a restore or a seal has made due. None is left before soonest, and
// isBehind says that some are due but wait for the next epoch.
func (s *Search) Woken(soonest int64, isBehind bool, now Time) {
	hasStepped := now.App >= s.step
	if hasStepped && s.givesUp == 0 {
		s.givesUp = now.Machine + patience // entities that keep each other busy are behind for ever
	}
	if soonest > s.step || hasStepped && (!isBehind || now.Machine >= s.givesUp) {
		*s = Search{}
	}
}
