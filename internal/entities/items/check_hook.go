package items

import "fmt"

// report is nil in a program.
var report func(error) //nolint:gochecknoglobals // it concerns every instance of a test's process

// mostChecked bounds the lists that are checked, or a test of a long one would take quadratic time.
const mostChecked = 300

// CheckAll makes each turn of this process check its list, and pass what is broken to a function. Call it
// in TestMain, before any instance runs.
func CheckAll(onBroken func(error)) { report = onBroken }

func (l *List) checkInTests() {
	if report == nil || l.Len() > mostChecked {
		return
	}
	if err := l.Check(); err != nil {
		report(fmt.Errorf("the list of %.200q: %w", l.key, err))
	}
}
