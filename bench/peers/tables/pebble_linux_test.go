package tables_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

type quiet struct{}

func (quiet) Infof(string, ...any)              {}
func (quiet) Errorf(string, ...any)             {}
func (quiet) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// pebbleOptions favour Pebble: it has filters, no log and no compression. With a cache of 200 MiB it takes about as much memory as Sheaf.
func pebbleOptions() *pebble.Options {
	o := &pebble.Options{
		CacheSize: 200 << 20, MemTableSize: 50 << 20, DisableWAL: true, Logger: quiet{}, FormatMajorVersion: pebble.FormatNewest, L0StopWritesThreshold: 24,
	}
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.NoCompression }
	}
	o.EnsureDefaults()
	return o
}

// fillPebble makes a database with all keys in its last level.
func fillPebble(ctx context.Context, dir string, d data) {
	o := pebbleOptions()
	db, value, r := valueOf(pebble.Open(dir, o)), make([]byte, max(1, d.Size)), rand.NewPCG(1, 1)
	var names []string
	for from, each := uint64(0), uint64(32<<20/(d.Size+12)); from < d.Keys; from += each {
		names = append(names, filepath.Join(dir, fmt.Sprint("new-", from)))
		file := valueOf(vfs.Default.Create(names[len(names)-1], vfs.WriteCategoryUnspecified))
		w := sstable.NewWriter(objstorageprovider.NewFileWritable(file), o.MakeWriterOptions(6, db.TableFormat()))
		var key [8]byte
		for n := from; n < min(from+each, d.Keys); n++ {
			binary.BigEndian.PutUint64(key[:], d.keyOf(n))
			fillBlob(value, r)
			must(w.Set(key[:], value))
		}
		must(w.Close())
	}
	must(db.Ingest(ctx, names))
	must(db.Close())
}

// runPebble gives each worker its own keys. Where reads wait for the disk, there are as many workers as Sheaf has reads at once.
func runPebble(j job) outcome {
	db, queues := valueOf(pebble.Open(j.Dir, pebbleOptions())), make([]chan []uint64, 2)
	if j.Dropped {
		queues = make([]chan []uint64, 32)
	}
	var events atomic.Uint64
	var stopped atomic.Bool
	var all sync.WaitGroup
	for i := range queues {
		queues[i] = make(chan []uint64, 2)
		all.Go(func() {
			for batch := range queues[i] {
				if !stopped.Load() {
					applyToPebble(db, batch, j.Size == 0, &events)
				}
			}
		})
	}
	all.Go(func() {
		batches, draw := make([][]uint64, len(queues)), j.drawing()
		for at := uint64(time.Now().UnixNano()); !stopped.Load(); at++ {
			k := draw(at)
			i := k * 0x9E3779B97F4A7C15 >> 32 % uint64(len(queues))
			if batches[i] = append(batches[i], k); len(batches[i]) == 1024 {
				queues[i] <- batches[i]
				batches[i] = nil
			}
		}
		for _, q := range queues {
			close(q)
		}
	})
	o := j.measure(events.Load, func() {})
	stopped.Store(true)
	all.Wait()
	must(db.Flush())
	must(db.Close())
	return o
}

// applyToPebble reads each key of a batch once, and commits them together.
func applyToPebble(db *pebble.DB, batch []uint64, counters bool, events *atomic.Uint64) {
	counts, changes := make(map[uint64]uint64, len(batch)), db.NewBatch()
	for _, k := range batch {
		counts[k]++
	}
	var key [8]byte
	var value []byte
	for k, n := range counts {
		binary.BigEndian.PutUint64(key[:], k)
		old, closer, err := db.Get(key[:])
		if must(err); counters {
			was, _ := binary.Uvarint(old)
			value = binary.AppendUvarint(value[:0], was+n)
		} else {
			value = append(value[:0], old...)
			binary.LittleEndian.PutUint64(value, binary.LittleEndian.Uint64(value)+n)
		}
		must(closer.Close())
		must(changes.Set(key[:], value, nil))
		events.Add(n)
	}
	must(changes.Commit(pebble.NoSync))
	must(changes.Close())
}
