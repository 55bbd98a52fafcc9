package peers_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/peers/internal/contest"
)

// BenchmarkCollections compares an entity's log on backend.Disk with a table of SQLite. Both have a
// million rows of 70 random bytes. One caller appends a row, reads the last 50, or replaces a random
// one, and waits until each change is durable. The systems are:
//
//   - sheaf: all rows are in memory.
//   - tables: on-disk state, with state.memory at 8 MiB.
//   - ten: like sheaf, but an append finds ten rows on average, since each 21 go to a new entity.
//   - sqlite: SQLite in C, set up as in BenchmarkAsk, with a cache for all rows. In its favour, the
//     table has only one log, whose key is the rowid.
//
// The systems take eight turns each. Each turn of Sheaf ends with a checkpoint, which counts towards
// its time. Sheaf compacts the changes of every 8, 64, 512, … checkpoints, so that includes the first
// of these levels. The row checkpoints includes three: it has 512 appends with a checkpoint for each.
// As many come before all measurements, so that the compaction of the initial load is not counted.
//
//   - ops/s: operations per second.
//   - KB/op: bytes that the process writes to the disk, as the kernel counts them.
//   - x sqlite: the rate of sheaf divided by SQLite's. Higher is better.
//   - cost x ten: the time of an operation of sheaf, divided by that of ten. Lower is better.
//   - heap MiB: the live heap of the whole instance, after all rows were loaded and read.
func BenchmarkCollections(b *testing.B) {
	rows, cycle, turn := 1_000_000, 512, 400*time.Millisecond
	if testing.Short() {
		rows, cycle, turn = 10_000, 8, 10*time.Millisecond
	}
	appendWithCheckpoint := func(l durableLog, b *testing.B) {
		l.append(b)
		l.checkpoint(b)
	}
	heaps := contest.Rounds{}
	load := func(name string, state backend.Config) namedLog {
		before := liveHeap()
		l := openSheafLog(b, state, rows)
		for range cycle {
			appendWithCheckpoint(l, b)
		}
		l.read(b, l.rows)
		heaps.Add(name+"-heap-MiB", (liveHeap()-before)/(1<<20))
		return namedLog{name, l}
	}
	onDisk := backend.Disk(b.TempDir())
	onDisk.Memory = 8 << 20
	tables := load("tables", onDisk)
	memory := load("sheaf", backend.Disk(b.TempDir()))
	ten := namedLog{"ten", &shortLogs{sheafLog: openSheafLog(b, backend.Disk(b.TempDir()), 10)}}
	sqlite := namedLog{"sqlite", openSQLiteLog(b, rows)}

	putRandom := func(l durableLog, b *testing.B) { l.put(b, 1+rand.Int64N(int64(rows))) }
	b.Run("checkpoints", logJob{do: appendWithCheckpoint, least: cycle / logTurns}.on(ten, memory, tables))
	b.Run("append", logJob{do: durableLog.append, turn: turn}.on(ten, memory, tables, sqlite))
	b.Run("last-50", logJob{do: durableLog.readLast, turn: turn / 8}.on(memory, tables, sqlite))
	b.Run("random-put", logJob{do: putRandom, turn: turn}.on(memory, tables, sqlite))
	b.Run("heap", heaps.Report)
}

type namedLog struct {
	name string
	durableLog
}

const logTurns = 8

// logJob is an operation that a system repeats in each of its turns.
type logJob struct {
	do    func(durableLog, *testing.B)
	turn  time.Duration // the least time of a turn
	least int           // operations in a turn
}

type logCost struct{ operations, seconds, bytes float64 }

// on returns the benchmark of the job for some systems.
func (j logJob) on(systems ...namedLog) func(*testing.B) {
	return func(b *testing.B) {
		all := contest.Rounds{}
		for b.Loop() {
			costs := map[string]logCost{}
			for order := range logTurns {
				for _, s := range contest.Order(order, systems) {
					costs[s.name] = j.addTurn(b, s, costs[s.name])
				}
			}
			for name, c := range costs {
				all.Add(name+"-ops/s", c.operations/c.seconds)
				all.Add(name+"-KB/op", c.bytes/c.operations/1000)
			}
		}
		all.Compare("cost-x-ten", "ten-ops/s", "sheaf-ops/s")
		if all["sqlite-ops/s"] != nil {
			all.Compare("x-sqlite", "sheaf-ops/s", "sqlite-ops/s")
		}
		all.Report(b)
	}
}

func (j logJob) addTurn(b *testing.B, l durableLog, c logCost) logCost {
	written, began := writtenBytes(b), time.Now()
	for n := 0; n < j.least || time.Since(began) < j.turn; n++ {
		j.do(l, b)
		c.operations++
	}
	l.checkpoint(b)
	c.seconds += time.Since(began).Seconds()
	c.bytes += writtenBytes(b) - written
	return c
}

func writtenBytes(b *testing.B) (bytes float64) {
	counters, err := os.ReadFile("/proc/self/io")
	mustSucceed(b, err)
	_, rest, _ := strings.Cut(string(counters), "\nwrite_bytes:")
	_, err = fmt.Sscan(rest, &bytes)
	mustSucceed(b, err)
	return bytes
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc)
}
