// Package slowtest keeps the tests that take seconds out of a plain "go test ./...". The scripts
// of .ci run them all, those of .ci/costly only at night. A test that takes seconds to compile needs
// the build tag slow instead.
//
//	If a test                                  give it           It then runs
//	takes a second or more                     Costly or Mark    if -run selects it, or with SHEAF_TEST_SLOW=1
//	takes long to compile                      //go:build slow   with -tags slow
//	is quick only without the race detector    Bulky             except with -short
//
// The compiler needs seconds for each combination of key, event and state type that a package of tests
// opens. So use the types that the package's other tests use, unless the types are the subject. Virtual
// time is not free either: an idle instance wakes four times a second, so let minutes pass, not hours.
//
// Most of systemtest has the tag slow. So have the tests of a large package beyond its core. A file without
// the tag cannot use the helpers of a file with it. To have the tag in every command and in your editor,
// add -tags=slow to GOFLAGS. CONTRIBUTING.md lists the folders that a wildcard skips whatever the tags.
package slowtest

import (
	"flag"
	"os"
	"testing"
)

// Wanted reports whether slow tests are asked for: SHEAF_TEST_SLOW is set, or -run selects tests.
// Otherwise a simulation plays fewer schedules.
func Wanted() bool {
	return os.Getenv("SHEAF_TEST_SLOW") != "" || flag.Lookup("test.run").Value.String() != ""
}

// Mark skips a test unless it is [Wanted]. With -short it always skips. The reason says what takes
// the time.
func Mark(t *testing.T, reason string) {
	t.Helper()
	if testing.Short() || !Wanted() {
		t.Skipf("%s: name it with -run, or set SHEAF_TEST_SLOW=1, without -short", reason)
	}
}

// Costly is [Mark] for the usual reason.
func Costly(t *testing.T) {
	t.Helper()
	Mark(t, "it computes for long")
}

// Bulky skips a test with -short. It is for tests with so many events or epochs that they are quick only without the race detector.
func Bulky(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("it takes long with the race detector: run it without -short")
	}
}
