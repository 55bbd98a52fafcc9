package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/fanout"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// hostsAtOnce is how many hosts are copied at a time. They are small, and many.
const hostsAtOnce = 16

// hostsOf returns the records that carry segments of a record. A copy takes them whole, and only the store knows their sizes: these are lower bounds.
func hostsOf(rec *ledger.Record) sizes {
	all := sizes{}
	for _, s := range rec.Segments {
		if s.Host != 0 {
			all[s.Object()] = max(all[s.Object()], s.Offset+s.Size)
		}
	}
	return all
}

// withoutSpareHosts returns the objects of a point without the hosts that none of its records needs. Such a host is
// left of a record that was collected during the backup. No check reads it, and a backup of v0.8.0 may lack its bytes.
func withoutSpareHosts(objects sizes, records []*ledger.Record) sizes {
	needed := sizes{}
	for _, rec := range records {
		maps.Copy(needed, hostsOf(rec))
		needed[layout.Record(rec.Seq)] = 1 // its size does not matter
	}
	kept := maps.Clone(objects)
	maps.DeleteFunc(kept, func(key string, _ int64) bool {
		_, isRecord := recordNumber(key)
		return isRecord && needed[key] == 0
	})
	return kept
}

// mustMatch makes sure that what the archive has under the numbers of a record and of its hosts is these records. A store that went on from an older
// copy, or after it lost its last records, has the same id, and uses the numbers again.
func (b *backup) mustMatch(ctx context.Context, rec *ledger.Record) error {
	is := map[uint64]func(*ledger.Record) bool{}
	for _, s := range rec.Segments {
		if s.Host != 0 {
			is[s.Host] = func(r *ledger.Record) bool {
				return slices.ContainsFunc(r.Segments, func(x ledger.SegmentRef) bool { return x.ID == s.ID })
			}
		}
	}
	is[rec.Seq] = func(r *ledger.Record) bool { return r.Nonce == rec.Nonce }
	there := sizes{}
	var numbers []uint64
	for seq := range is {
		key := layout.Record(seq)
		if size := b.have[b.point.pieceKey(key, 0)]; size > 0 && size < pieceSize && !b.matched[key] {
			numbers, there[key] = append(numbers, seq), size
		}
		b.matched[key] = true
	}
	archived := pointView{b.archive, &Point{Store: b.point.Store, Objects: there}}
	return fanout.Do(ctx, hostsAtOnce, len(numbers), func(ctx context.Context, i int) error {
		r, err := archived.bareRecord(ctx, numbers[i])
		if _, damaged := errors.AsType[*backend.CorruptError](err); !damaged && (err != nil || is[numbers[i]](r)) {
			return err
		}
		piece := b.point.pieceKey(layout.Record(numbers[i]), 0)
		b.mu.Lock()
		defer b.mu.Unlock()
		if err == nil && b.checked[piece] > 0 {
			return fmt.Errorf("%w: its backups have another record %d of this store, which has since gone on from an older copy or has lost records: "+
				"give this store a new backup location", ErrOccupied, numbers[i])
		}
		b.have[piece] = -1 // damaged, or left by a run that was killed: it is copied again
		return nil
	})
}

// copyHosts adds hosts to the point, and copies those that the archive lacks.
func (b *backup) copyHosts(ctx context.Context, hosts sizes) error {
	var lacking []string
	for _, key := range slices.Sorted(maps.Keys(hosts)) {
		_, named := b.point.Objects[key]
		switch size := b.have[b.point.pieceKey(key, 0)]; {
		case named:
		case size > hosts[key] && size < pieceSize:
			b.point.Objects[key] = size
		default:
			lacking = append(lacking, key)
		}
	}
	return fanout.Do(ctx, hostsAtOnce, len(lacking), func(ctx context.Context, i int) error {
		data, err := b.from.Objects.Get(ctx, lacking[i], backend.Range{})
		if err != nil {
			return err
		}
		return b.putWhole(ctx, lacking[i], data)
	})
}
