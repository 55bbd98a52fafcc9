package window_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

func TestExpirySortsEventsThatHoldProtobufMessages(t *testing.T) {
	t.Parallel()
	type (
		stamp   = *timestamppb.Timestamp
		inField struct{ At stamp }
		inList  struct{ At []stamp }
		inMap   struct{ At map[string]stamp }
	)
	wantSorted(t, "itself", func(at stamp) stamp { return at }, func(e stamp) stamp { return e })
	wantSorted(t, "field", func(at stamp) inField { return inField{at} }, func(e inField) stamp { return e.At })
	wantSorted(t, "list", func(at stamp) inList { return inList{[]stamp{at}} }, func(e inList) stamp { return e.At[0] })
	wantSorted(t, "map",
		func(at stamp) inMap { return inMap{map[string]stamp{"at": at}} },
		func(e inMap) stamp { return e.At["at"] })
}

// wantSorted lets a device report at the minutes 0, 30 and 60, through two sources of which one is
// read ahead. It was never silent for 45 minutes, so it must expire once, with all three reports.
func wantSorted[E any](
	t *testing.T, name string, report func(*timestamppb.Timestamp) E, stampOf func(E) *timestamppb.Timestamp,
) {
	t.Helper()
	at := func(minute int) E { return report(timestamppb.New(time.Unix(int64(3600+60*minute), 0))) }
	timeOf := func(e E) time.Time { return stampOf(e).AsTime() }
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			got := minutesAtExpiry(t, timeOf, []E{at(0), at(60)}, at(30))
			if len(got) != 1 || !slices.Equal(got[0], []int{0, 30, 60}) {
				t.Errorf("the device has expired with the reports %v, want once with [0 30 60]", got)
			}
		})
	})
}

// minutesAtExpiry returns, for each expiry of one key, the minutes of its events since 01:00.
func minutesAtExpiry[E any](t *testing.T, timeOf func(E) time.Time, ahead []E, behind E) (got [][]int) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { <-time.After(time.Second) }) // the actor system ends a moment after Close
	ctx := t.Context()
	silent := sheaf.NewOutput[[]int]("silent")
	devices := window.Expiry[string, E, []int]{
		After: 45 * time.Minute,
		Apply: func(_ *sheaf.Turn, minutes *[]int, e E) error {
			*minutes = append(*minutes, int(timeOf(e).Unix()-3600)/60)
			return nil
		},
		Expired: func(t *sheaf.Turn, _ string, minutes []int) { silent.Emit(t, minutes) },
	}
	sink := sheaf.SinkFunc[[]int](func(_ context.Context, m sheaf.Messages[[]int]) error {
		for _, x := range m.All {
			got = append(got, x.Value)
		}
		return nil
	})
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, E, window.Expiring[[]int]]{
		Name: "devices", KeyOf: func(E) string { return "pump" }, TimeOf: timeOf, MinSources: 2,
		Update: devices.Update, Wake: devices.Wake, Outputs: []sheaf.Outlet{silent.To(sink)},
	})
	must(err)
	quick, err := in.Resumable(ctx, "quick")
	must(err)
	slow, err := in.Resumable(ctx, "slow")
	must(err)

	must(quick.SendBatch(ctx, 1, ahead))
	must(quick.Flush(ctx))
	must(slow.Send(ctx, 1, behind))
	must(slow.Finish(ctx))
	must(quick.Finish(ctx))
	must(in.Flush(ctx))
	must(in.Close(ctx))
	return got
}
