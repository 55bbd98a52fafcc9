//go:build slow

package systemtest_test

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// tryWithRoom is tryTabled with a disk of so many bytes.
func (s *store) tryWithRoom(room int64, tuning cold.Tuning, want map[string]int64) (*tabled, error) {
	cfg, x := small(), &tabled{s: s, disk: new(disktest.Disk), want: want}
	cfg.State.Memory = littleMemory
	x.disk.SetRoom(room)
	ctx := storehook.WithTables(s.t.Context(), storehook.Tables{Disk: x.disk, Tuning: tuning})
	in, err := sheaf.Open(storehook.With(ctx, func(backend.Objects) backend.Objects { return s.faults }), cfg, tallies())
	if err == nil {
		x.tallyInstance = in
		abortAtEnd(s.t, in)
	}
	return x, err
}

// written returns the bytes that the newest instance has given to the store.
func (s *store) written() (n int64) {
	for _, e := range s.faults.Journal() {
		if e.Op == backendtest.Create || e.Op == backendtest.Put {
			n += int64(e.Bytes)
		}
	}
	return n
}

func TestMemberWithAFullDiskWorksFromTheStore(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x := s.filled(tallies())
		x.disk.SetFull(true)
		log := &script{events: oneEach(x.want, 0, manyKeys), chunk: 20, every: 30 * time.Millisecond, live: true}
		attach(t, x.tallyInstance, "log", log)
		if err := problem(t, x.tallyInstance, "keep the copy of a table"); !strings.Contains(err.Error(), "no space left") {
			t.Errorf("the problem is %v", err)
		}
		eventually(t, "the log to be sealed", func() bool { return cutOf(x.Cuts()) == manyKeys })
		x.addTo(0, manyKeys)
		x.wantSmall("with a full disk")
		x.wantRight("with a full disk")
		if st := x.Status(); len(st.Held) != 0 || st.Tables.UncopiedBytes == 0 || st.Tables.StoreReads == 0 {
			t.Errorf("senders are held by %q, with %+v", st.Held, st.Tables)
		}

		// Each try of a copy is a download, so they become rare.
		quiet(time.Minute)
		before := len(s.faults.Journal())
		quiet(time.Minute)
		if n := len(s.faults.Journal()) - before; n > 5*8 {
			t.Errorf("an idle minute has taken %d requests", n)
		}
		x.disk.SetFull(false)
		quiet(time.Minute)
		if got := x.Status().Tables; got.UncopiedBytes != 0 {
			t.Errorf("with room again: %+v", got)
		}
		healthy(t, x.tallyInstance)
	})
}

// A merge leaves out the tables whose copies are still to come. If none come, each flush would
// rewrite one table that grows.
func TestFullDiskDoesNotMultiplyWhatIsWritten(t *testing.T) {
	t.Parallel()
	written := map[int64]int64{}
	for _, room := range []int64{0, 1} {
		bubble(t, func(t *testing.T, s *store) {
			x := valueOf(s.tryWithRoom(room, cold.Tuning{}, map[string]int64{}))(t)
			x.addTo(0, 1000)
			quiet(time.Second)
			x.addTo(1000, 8*manyKeys)
			written[room] = s.written()
		})
	}
	if written[0] == 0 || written[1] > written[0]*5/4 {
		t.Errorf("the store got %d bytes with a full disk, and %d with room", written[1], written[0])
	}
}

func TestFirstStartNamesTheRoomThatItNeeds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		plain := &tabled{tallyInstance: s.open(small(), tallies()), s: s, want: map[string]int64{}}
		plain.addTo(0, 4*manyKeys)
		closeAll(t, plain.tallyInstance)
		_, err := s.tryWithRoom(40<<10, cold.Tuning{Scratch: 40 << 10}, nil)
		refusal, typed := errors.AsType[*backend.ConfigError](err)
		figure := regexp.MustCompile(`(\d+) bytes.*no space left`).FindStringSubmatch(err.Error())
		if !typed || refusal.Key != "state.cache_dir" || figure == nil {
			t.Fatalf("got %v, want a ConfigError with the room", err)
		}
		room := valueOf(strconv.ParseInt(figure[1], 10, 64))(t)
		if _, err := s.tryWithRoom(room*3/4, cold.Tuning{Scratch: 1}, nil); err == nil {
			t.Fatalf("it has asked for %d bytes, and starts with three quarters", room)
		}
		x := valueOf(s.tryWithRoom(room, cold.Tuning{Scratch: 1}, plain.want))(t)
		x.addTo(0, 100)
		x.wantRight("with that room")
	})
}

func TestSmallStateStartsOnAFullDisk(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		plain := &tabled{tallyInstance: s.open(small(), tallies()), s: s, want: map[string]int64{}}
		plain.addTo(0, 4*manyKeys)
		closeAll(t, plain.tallyInstance)
		x := valueOf(s.tryWithRoom(1, cold.Tuning{}, plain.want))(t)
		x.wantRight("at the start")
		x.addTo(0, 100)
		quiet(time.Second)
		x.wantSmall("once the store has the tables")
		x.wantRight("once the store has the tables")
	})
}
