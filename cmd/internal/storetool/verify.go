package storetool

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/vnode"
)

func verify(args []string, s cli.Streams) error {
	c := newCommand("verify", "Reads everything that a state retains and names each object that is missing, damaged or out of its chain.", s)
	return c.run(args, func(ctx context.Context) error {
		return cli.Read(ctx, c.state, func(state *cli.State) error {
			c.meter.Show("verify", 0, 0)
			v, err := verifyState(ctx, state)
			if err != nil {
				return err
			}
			pinned := ""
			if v.Pinned > 0 {
				pinned = fmt.Sprintf(" and %d older pinned ones", v.Pinned)
			}
			return report(c, v, fmt.Sprintf("whole: epochs %d to %d%s, %s records, %s segments of %s bytes", v.Oldest, v.Newest, pinned,
				cli.Count(int64(v.Records)), cli.Count(int64(v.Segments)), cli.Count(v.Bytes)))
		})
	})
}

// verified describes a state that was found whole.
type verified struct {
	Oldest   vnode.Epoch `json:"oldest_epoch"`
	Newest   vnode.Epoch `json:"newest_epoch"`
	Pinned   int         `json:"pinned"` // records below the floor
	Records  int         `json:"records"`
	Segments int         `json:"segments"`
	Bytes    int64       `json:"bytes"`
	floor    uint64
}

// verifyTries bounds how often verify starts again because a collection changed the state.
const verifyTries = 20

// verifyState returns all faults of the state. An object that a concurrent collection deleted is no fault; verifyState then
// starts again at the newest record.
func verifyState(ctx context.Context, s *cli.State) (v verified, err error) {
	for range verifyTries {
		v, err = verifyOnce(ctx, s)
		if err == nil {
			return v, nil
		}
		newest, searchErr := s.Ledger.Newest(ctx, s.Newest)
		if searchErr != nil {
			return v, errors.Join(err, searchErr)
		}
		if newest.Floor == s.Newest.Floor && slices.Equal(newest.Pins, s.Newest.Pins) && slices.Equal(newest.Parcels, s.Newest.Parcels) {
			return v, err
		}
		s.Newest = newest
	}
	return v, err
}

func verifyOnce(ctx context.Context, s *cli.State) (verified, error) {
	v := verified{Oldest: s.Newest.Epoch, Newest: s.Newest.Epoch, floor: s.Newest.Floor.Seq}
	var faults []error
	done, err := backend.Verify(ctx, s.Objects, v.seen(s.Ledger.Retained(ctx, s.Newest)), func(fault error) { faults = append(faults, fault) })
	v.Records, v.Segments, v.Bytes = done.Records, done.Segments, done.Bytes
	return v, errors.Join(append(faults, err, s.Ledger.CheckEnd(ctx, s.Newest))...)
}

// seen passes records on, and notes the oldest epoch and the number of pinned records.
func (v *verified) seen(records iter.Seq2[*backend.Record, error]) iter.Seq2[*backend.Record, error] {
	return func(yield func(*backend.Record, error) bool) {
		for rec, err := range records {
			if rec != nil && rec.Seq < v.floor {
				v.Pinned++
			} else if rec != nil {
				v.Oldest = rec.Epoch
			}
			if !yield(rec, err) {
				return
			}
		}
	}
}
