package pending

// report is nil in a program.
var report func(error) //nolint:gochecknoglobals // it concerns every instance of a test's process

// CheckLists makes each turn of this process check the rules of its entity's list, and pass what is
// broken to a function. Call it in TestMain, before any instance runs.
func CheckLists(onBroken func(error)) { report = onBroken }

// ChecksLists reports whether [CheckLists] was called.
func ChecksLists() bool { return report != nil }

// ReportBrokenList calls its function.
func ReportBrokenList(err error) { report(err) }
