package files_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
)

func batch(after, last int) sheaf.Messages[int] {
	at := func(n int) sheaf.MessagePosition {
		return sheaf.MessagePosition{Store: uuid.UUID{1}, Epoch: 1, N: uint64(n)}
	}
	m := sheaf.Messages[int]{Output: "totals"}
	if after > 0 {
		m.After = at(after)
	}
	for n := after + 1; n <= last; n++ {
		m.All = append(m.All, sheaf.Message[int]{Position: at(n), Value: n})
	}
	return m
}

func TestSecondWriterIsFenced(t *testing.T) {
	ctx, dir := t.Context(), folder(t.TempDir())
	out := must(backend.OpenURL(ctx, "file://"+string(dir)))
	defer out.Close()
	name := func(n int) string { return fmt.Sprintf("totals/%020d.jsonl", n) }
	old, next := files.NewSink[int](out.Objects()), files.NewSink[int](out.Objects())
	fenced := func(m sheaf.Messages[int], want string) {
		t.Helper()
		if err := old.Emit(ctx, m); !errors.Is(err, files.ErrFenced) {
			t.Errorf("after %v: got %v, want ErrFenced", m.After, err)
		}
		wantText(t, "files", fmt.Sprint(written(string(dir))), want)
	}
	check(errors.Join(old.Emit(ctx, batch(0, 1)), next.Emit(ctx, batch(1, 2)), next.Emit(ctx, batch(2, 4))))
	fenced(batch(1, 3), "[1 2 3 4]")
	fenced(batch(5, 6), "[1 2 3 4]")
	check(errors.Join(os.Remove(dir.path(name(1))), os.Remove(dir.path(name(2)))))
	fenced(batch(1, 3), "[3 4]")
	wantText(t, "position", must(old.Resume(ctx, "totals")).String(), "…/1/4")

	dir.put(name(4), `{"value":1}`)
	_, err := old.Resume(ctx, "totals")
	wantText(t, "damaged", fmt.Sprint(err), "the last line of "+name(4)+"…")
	dir.put(name(4), fmt.Sprintf(`{"position":%q}`, batch(8, 9).After))
	check(old.Emit(ctx, batch(8, 9)))
}

// mute loses the answer to every create that succeeds.
type mute struct{ backend.Objects }

func (m mute) Create(ctx context.Context, key string, data []byte) error {
	if err := m.Objects.Create(ctx, key, data); err != nil {
		return err
	}
	return backend.ErrUnknown
}

// One name serves all files, and no restart or lost answer doubles a row or a message.
func TestFromFolderToFolderExactlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func() { <-time.After(time.Minute) }() // for a timer of protoactor
		ctx, dir, state, to := t.Context(), folder(t.TempDir()), t.TempDir(), t.TempDir()
		out := must(backend.OpenURL(ctx, "file://"+to))
		defer out.Close()
		var dead atomic.Int64
		for run := range 3 {
			app, source := totals(files.NewSink[int](mute{out.Objects()})), dir.follow("")
			app.DeadLetter = func(r sheaf.Rejected[sale]) {
				if errors.As(r.Err, new(*files.RowError)) {
					dead.Add(1)
				}
			}
			in := must(sheaf.Open(ctx, sheaf.Config{State: backend.Local(state), Names: 8}, app))
			must(in.Attach(ctx, "sales", source))
			for i := range 4 {
				dir.put(fmt.Sprint(run, i), header+"a,1\nbad\n")
			}
			<-time.After(5 * time.Second)
			check(source.Trim(ctx, in.Cuts()[0].At))
			check(in.Close(ctx))
		}
		wantText(t, "messages and dead letters", fmt.Sprint(written(to), dead.Load()), "[1 2 3 4 5 6 7 8 9 10 11 12] 12")
	})
}

func TestTimeOutDoesNotRunBetweenTwoFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func() { <-time.After(time.Minute) }() // for a timer of protoactor
		ctx, dir, began := t.Context(), folder(t.TempDir()), time.Now()
		in := must(sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, sale, int]{
			Name: "waits", FollowSources: true,
			KeyOf:  func(s sale) string { return s.Shop },
			TimeOf: func(sale) time.Time { return began },
			Update: func(t *sheaf.Turn, n *int, _ sale) error { *n++; t.WakeAt(began.Add(8 * time.Second)); return nil },
			Wake:   func(_ *sheaf.Turn, _ string, n *int) error { *n = -*n; return nil },
		}))
		defer func() { check(in.Close(ctx)) }()
		must(in.Attach(ctx, "sales", dir.follow("")))
		for _, name := range []string{"1", "2"} {
			dir.put(name, header+"a,1\n")
			<-time.After(6 * time.Second)
		}
		if n, _, err := in.Get(ctx, "a"); n != -2 || err != nil {
			t.Errorf("got %d, %v, want -2: both rows, and then the time-out in silence", n, err)
		}
	})
}
