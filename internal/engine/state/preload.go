package state

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/timelinekind"
	"github.com/sheaf-go/sheaf/vnode"
)

// Preload loads all vnodes before this process takes a store over, so that only the later changes
// are read while nobody serves. It returns an error only if the restore would fail each time.
func (s *Restorer) Preload() error {
	rec := s.newest.Load().Rec
	if rec.Epoch == 0 {
		return nil
	}
	all := make([]vnode.ID, s.process.Capacity())
	for v := range all {
		all[v] = vnode.ID(v)
	}
	began, asked := time.Now(), s.asked().Total().Asked
	epoch, err := s.prepare(all)
	s.process.Problems().Fine(doPrepare) // the restore reads what is left, and reports its own problems
	switch {
	case err == nil && s.preloaded.Swap(true): // only the first load is whole
	case err == nil:
		s.process.Timeline().Note(began, timelinekind.Restore, "%d snapshots of epoch %d, %d bytes, %d requests, in advance",
			len(all), epoch, s.meterPreloaded(), s.asked().Total().Asked-asked)
	case s.damaged(err, rec):
		return err
	}
	return nil
}

// meterPreloaded records the sizes of the loaded slices, since their restore sees only the later
// changes. It returns their sum.
func (s *Restorer) meterPreloaded() (bytes uint64) {
	s.loads.mu.Lock()
	defer s.loads.mu.Unlock()
	for v, x := range s.loads.slices {
		keys := x.slice.Len()
		s.meters.Heat().Of(int(v)).SetSize(keys, x.slice.CountPages(), x.whole/max(keys, 1))
		bytes += uint64(x.whole + x.since)
	}
	s.meters.AddLoadedAhead(bytes)
	return bytes
}
