//go:build slow

package bed_test

import (
	cryptorand "crypto/rand"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"

	"github.com/google/uuid"
)

// replayed reports whether the command internal/testkit/replay runs this process.
func replayed() bool { return os.Getenv("SHEAF_REPLAY_SEED") != "" }

// prepareReplay lets the seed decide what the edited runtime alone cannot.
func prepareReplay() {
	debug.SetMemoryLimit(3 << 30) // a collection would change the order of goroutines
	uuid.SetRand(seededBytes{})
	cryptorand.Reader = seededBytes{} // the id of an action on the dashboard reaches the store
}

// seededBytes reads from the generator of the runtime, which a replay seeds.
type seededBytes struct{}

func (seededBytes) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return len(b), nil
}

// howToRepeat returns the last lines of the report of a failed schedule.
func howToRepeat(test string, seed uint64) string {
	if replayed() {
		return "" // the command says it, also after a crash
	}
	plain := fmt.Sprintf("go test -tags slow ./systemtest/bed -run %s -bed.seed %d -count 20", test, seed)
	replay := fmt.Sprintf("go run ./internal/testkit/replay -test %s -from %d -orders 40", test, seed)
	if flags := scheduleFlags(); flags != "" {
		plain += flags
		replay += " --" + flags
	}
	return fmt.Sprintf(`
seed %d has failed. It fixes the faults, but not the order of goroutines that this run had.
A replay has other orders. This tries 40, and for each that fails prints a command that repeats it exactly:
	%s
If none fails, try more, or the plain bed, which has real parallelism:
	%s`, seed, replay, plain)
}

// scheduleFlags returns the flags that decide a schedule beside its seed, each after a space.
func scheduleFlags() string {
	flags := ""
	if *bedWith != "" {
		flags += fmt.Sprintf(" -bed.with %q", *bedWith)
	}
	if *bedSkip != "" {
		flags += fmt.Sprintf(" -bed.without %q", *bedSkip)
	}
	if *bedStore != 0 {
		flags += fmt.Sprint(" -bed.store ", *bedStore)
	}
	return flags
}
