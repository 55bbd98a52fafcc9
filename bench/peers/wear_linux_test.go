package peers_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/peers/internal/contest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
)

// BenchmarkWear measures how much a small service writes to its disk. Commands come at the steady
// rate that the row gives, for 1,000 tiny entities, and each waits until it is durable. Every system
// has a loop device of its own with a new ext4, and the kernel counts the bytes that reach that
// device. So the figures include the file system's own journal. A round lasts 20 s, after a warm-up
// of as much. The benchmark needs root.
//
//   - sheaf GB/day: backend.Disk, with no other setting.
//   - with view GB/day: the same while the app has a view, so that checkpoints follow the replies.
//   - sqlite GB/day: SQLite in C, set up as in BenchmarkAsk.
//   - x sqlite bytes: the first column divided by SQLite's. Lower is better.
func BenchmarkWear(b *testing.B) {
	round := 20 * time.Second
	if testing.Short() {
		round = time.Second
	}
	for _, rate := range []int{20, 200} {
		b.Run(fmt.Sprint("commands=", rate), func(b *testing.B) {
			systems := []wearer{
				newWearer(b, "sheaf", func(dir string) command { return openCounters(b, dir, false) }),
				newWearer(b, "with-view", func(dir string) command { return openCounters(b, dir, true) }),
				newWearer(b, "sqlite", func(dir string) command { return openFilledSQLite(b, dir) }),
			}
			wearAll(b, systems, rate, round)

			all := contest.Rounds{}
			for b.Loop() {
				for i, perDay := range wearAll(b, systems, rate, round) {
					all.Add(systems[i].name+"-GB/day", perDay/1e9)
				}
			}
			all.Compare("x-sqlite-bytes", "sheaf-GB/day", "sqlite-GB/day")
			all.Report(b)
		})
	}
}

// command adds one to a key, and returns when that is durable.
type command func(key int64) error

// wearer is a system on a device of its own.
type wearer struct {
	name    string
	device  loopDevice
	command command
}

func newWearer(b *testing.B, name string, open func(dir string) command) wearer {
	device := mountLoopDevice(b)
	return wearer{name, device, open(device.dir)}
}

func openCounters(b *testing.B, dir string, withView bool) command {
	p := openProducer(b, backend.Disk(filepath.Join(dir, "state")),
		entity.NewApp[struct{ Counter *Counter }]("counters", entity.Answers[increment]()))
	if withView {
		if _, err := view.Of(context.Background(), p.in, nil); err != nil {
			b.Fatal(err)
		}
	}
	return func(key int64) error {
		_, err := entity.Ask(context.Background(), p.Producer, strconv.FormatInt(key, 10), increment{})
		return err
	}
}

// openFilledSQLite returns a database whose log has its final size.
func openFilledSQLite(b *testing.B, dir string) command {
	add := openCCounts(b, dir, addReturning, "")
	for key := range int64(commitsToFillLog) {
		if err := add([]int64{key % 1000}); err != nil {
			b.Fatal(err)
		}
	}
	return func(key int64) error { return add([]int64{key}) }
}

// wearAll gives all systems their commands at the same time. It returns the bytes that each would
// write in a day.
func wearAll(b *testing.B, systems []wearer, rate int, round time.Duration) []float64 {
	written := make([]float64, len(systems))
	for i, s := range systems {
		written[i] = -s.device.written(b)
	}

	gap := time.Second / time.Duration(rate)
	began := time.Now()
	var all sync.WaitGroup
	for _, s := range systems {
		all.Go(func() {
			for due := time.Duration(0); due < round; due += gap {
				<-time.After(due - time.Since(began))
				if err := s.command(rand.Int64N(1000)); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	if took := time.Since(began); took > round+round/10+time.Second {
		b.Fatalf("the disk is too slow for %d commands a second: a round of %v took %v", rate, round, took)
	}

	for i, s := range systems {
		written[i] = (written[i] + s.device.written(b)) * float64(24*time.Hour) / float64(round)
	}
	return written
}

// loopDevice is a mounted ext4 in a file.
type loopDevice struct {
	name string // such as loop0
	dir  string
}

func mountLoopDevice(b *testing.B) loopDevice {
	if os.Geteuid() != 0 {
		b.Skip("NOT MEASURED: a loop device needs root")
	}
	image, dir := filepath.Join(b.TempDir(), "image"), b.TempDir()

	// The kernel would otherwise write the empty tables in the background.
	runTool(b, "mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, "1G")
	runTool(b, "mount", "-o", "loop", image, dir)
	b.Cleanup(func() { runTool(b, "umount", dir) })
	return loopDevice{filepath.Base(runTool(b, "findmnt", "-no", "SOURCE", dir)), dir}
}

// written returns the bytes that have reached the device, once nothing waits in the cache.
func (d loopDevice) written(b *testing.B) float64 {
	const sectorsWritten, sector = 6, 512 // see Documentation/block/stat.rst of Linux
	runTool(b, "sync", "-f", d.dir)
	stat, err := os.ReadFile("/sys/block/" + d.name + "/stat")
	if err != nil {
		b.Fatal(err)
	}
	sectors, err := strconv.ParseFloat(strings.Fields(string(stat))[sectorsWritten], 64)
	if err != nil {
		b.Fatal(err)
	}
	return sectors * sector
}

func runTool(b *testing.B, name string, args ...string) string {
	output, err := exec.CommandContext(context.Background(), name, args...).CombinedOutput()
	if err != nil {
		b.Fatalf("%s: %v: %s", name, err, output)
	}
	return strings.TrimSpace(string(output))
}
