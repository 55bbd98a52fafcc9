package connecttest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
)

// Number is a message. A negative one is poison: it cannot be written as JSON.
type Number int

// MarshalJSON fails for poison.
func (n Number) MarshalJSON() ([]byte, error) {
	if n < 0 {
		return nil, errors.New("poison")
	}
	return []byte(strconv.Itoa(int(n))), nil
}

// Target is where a sink writes numbers as JSON.
type Target struct {
	Sink   func() sheaf.Sink[Number] // as a new process would make it
	Read   func() []int
	Away   func() (back func()) // stops its server
	Forget func()               // deletes the position, and perhaps the messages; nil for a sink that stores none
}

// Sinks runs the cases for a sink.
func Sinks(t *testing.T, bed Bed[Target]) {
	runCases(t, bed, map[string]func(*App, Target){
		"resume": resumeSink, "gaps": writeWithGaps, "server away": writeThroughOutage, "second writer": fenceWriter, "poisoned record": writePoison,
		"deleted position": writeWithoutPosition, "batch": writeBatch, "poisoned batch": writePoisonedBatch, "backlog": writeBacklog,
	})
}

// Messages returns messages of one epoch behind a number. The tens of a number are its epoch.
func Messages(after int, numbers ...int) sheaf.Messages[Number] {
	at := func(n int) sheaf.MessagePosition {
		return sheaf.MessagePosition{Store: uuid.UUID{1}, Epoch: sheaf.Epoch(n / 10), N: uint64(n % 10)}
	}
	m := sheaf.Messages[Number]{Output: Output}
	if after > 0 {
		m.After = at(after)
	}
	for _, n := range numbers {
		m.All = append(m.All, sheaf.Message[Number]{Position: at(max(n, -n)), Value: Number(n)})
	}
	return m
}

// Resumed returns a sink after it has named the position of a number, if it stores any. Like an instance, it asks again after an error: a
// new server may need some seconds.
func (a *App) Resumed(s sheaf.Sink[Number], at int) sheaf.Sink[Number] {
	a.Helper()
	if r, stores := s.(sheaf.Resumer); stores {
		got, err := r.Resume(a.Context(), Output)
		for end := time.Now().Add(30 * time.Second); err != nil && time.Now().Before(end); got, err = r.Resume(a.Context(), Output) {
			<-time.After(100 * time.Millisecond)
		}
		if err != nil || got != Messages(at).After {
			a.Fatalf("resumed at %q, %v; want %q", got, err, Messages(at).After)
		}
	}
	return s
}

func (a *App) wantList(to Target, want ...int) {
	a.Helper()
	if got := to.Read(); !slices.Equal(got, want) {
		a.Errorf("the target has %v, want %v", got, want)
	}
}

func resumeSink(a *App, to Target) {
	for n := 1; n < 6; n += 2 {
		a.Start(nil, to.Sink())
		a.Send(n, n+1)
		a.Crash()
	}
	a.Start(nil, to.Sink())
	a.Send(7)
	a.AwaitList(to.Read, 1, 2, 3, 4, 5, 6, 7)
}

func writeWithGaps(a *App, to Target) {
	a.Must(a.Resumed(to.Sink(), 0).Emit(a.Context(), Messages(0, 32, 35)))
	a.Must(a.Resumed(to.Sink(), 35).Emit(a.Context(), Messages(35, 71)))
	a.wantList(to, 32, 35, 71)
}

func writeThroughOutage(a *App, to Target) {
	a.Start(nil, to.Sink())
	a.Send(1)
	a.AwaitList(to.Read, 1)
	back := to.Away()
	a.Send(2)
	_ = a.AwaitProblem(Output)
	a.Send(3)
	back()
	a.AwaitList(to.Read, 1, 2, 3)
	a.awaitHealth()
}

func fenceWriter(a *App, to Target) {
	old := a.Resumed(to.Sink(), 0)
	a.Must(old.Emit(a.Context(), Messages(0, 11)))
	next := a.Resumed(to.Sink(), 11)
	a.Must(next.Emit(a.Context(), Messages(11, 21, 22)))
	if _, stores := old.(sheaf.Resumer); (old.Emit(a.Context(), Messages(11, 21, 22)) != nil) != stores {
		a.Error("want an error of the old writer, unless the receiver ignores what it repeats")
	}
	a.Must(next.Emit(a.Context(), Messages(22, 31)))
	a.wantList(to, 11, 21, 22, 31)
}

func writePoison(a *App, to Target) {
	s, m := a.Resumed(to.Sink(), 0), Messages(11, -21, 22)
	a.Must(s.Emit(a.Context(), Messages(0, 11)))
	_ = s.Emit(a.Context(), m) // a sink may look for the culprit only at the second failure
	if err := a.Resumed(s, 11).Emit(a.Context(), m); !strings.Contains(fmt.Sprint(err), "message "+m.All[0].Position.String()) {
		a.Errorf("got %v, want the position of the poison", err)
	}
	a.wantList(to, 11)
	a.Must(a.Resumed(s, 11).Emit(a.Context(), Messages(11, 22))) // as after skip-output
	a.wantList(to, 11, 22)
}

func writeWithoutPosition(a *App, to Target) {
	sink := to.Sink()
	if _, stores := sink.(sheaf.Resumer); !stores {
		a.Skip("the sink stores no position")
	}
	a.Start(nil, sink)
	a.Send(1)
	a.AwaitList(to.Read, 1)
	a.Stop()
	to.Forget()
	left := to.Read()
	a.Start(nil, to.Sink())
	a.Send(2)
	if _, is := errors.AsType[*sheaf.PositionError](a.AwaitProblem("lost messages")); !is {
		a.Error("the problem is no PositionError")
	}
	a.wantList(to, left...)
}

// Batch returns the messages of several epochs behind a number, as [Messages] does for one.
func Batch(after int, epochs ...[]int) (batch []sheaf.Messages[Number]) {
	for _, numbers := range epochs {
		last := numbers[len(numbers)-1]
		batch, after = append(batch, Messages(after, numbers...)), max(last, -last)
	}
	return batch
}

// batchSink is Resumed for a sink that must take batches.
func (a *App) batchSink(s sheaf.Sink[Number], at int) sheaf.BatchSink[Number] {
	a.Helper()
	if !sheaf.NewOutput[Number](Output).To(s).Batches {
		a.Fatalf("%T does not count as a BatchSink", s)
	}
	b, _ := a.Resumed(s, at).(sheaf.BatchSink[Number])
	return b
}

func writeBatch(a *App, to Target) {
	old := a.batchSink(to.Sink(), 0)
	a.Must(old.EmitBatch(a.Context(), Batch(0, []int{11, 12}, []int{31}, []int{42, 45})))
	next := a.batchSink(to.Sink(), 45)
	for name, wrong := range map[string][]sheaf.Messages[Number]{
		"no epoch": nil, "an empty epoch": {Messages(45, 51), Messages(51)}, "a gap": {Messages(45, 51), Messages(52, 61)},
	} {
		if next.EmitBatch(a.Context(), wrong) == nil {
			a.Errorf("a batch with %s was taken", name)
		}
	}
	a.Must(next.EmitBatch(a.Context(), Batch(45, []int{46}, []int{51})))
	if _, stores := old.(sheaf.Resumer); (old.EmitBatch(a.Context(), Batch(45, []int{46}, []int{51})) != nil) != stores {
		a.Error("want an error of the old writer, unless the receiver ignores what it repeats")
	}
	a.Must(next.Emit(a.Context(), Messages(51, 61)))
	a.wantList(to, 11, 12, 31, 42, 45, 46, 51, 61)
}

func writePoisonedBatch(a *App, to Target) {
	s := a.batchSink(to.Sink(), 0)
	var err error
	at := 0
	for range 3 { // a sink may take what comes before the poison, and may look for the culprit only at the second failure
		batch := Batch(0, []int{11}, []int{-21, 22}, []int{31})[at/10:]
		if err = a.batchSink(s, at).EmitBatch(a.Context(), batch); len(to.Read()) > 0 {
			at = 11
		}
	}
	if poison := Messages(0, -21).Last(); !strings.Contains(fmt.Sprint(err), "message "+poison.String()) {
		a.Errorf("got %v, want the position of the poison", err)
	}
	a.Must(a.batchSink(s, at).EmitBatch(a.Context(), Batch(0, []int{11}, []int{22}, []int{31})[at/10:])) // as after skip-output
	a.wantList(to, 11, 22, 31)
}

// writeBacklog has epochs wait together, since the sink does not answer while they are sealed.
func writeBacklog(a *App, to Target) {
	late := &lateSink{to: a.batchSink(to.Sink(), 0), open: make(chan struct{})}
	a.Start(nil, late)
	for n := range 6 {
		a.Send(n + 1)
	}
	close(late.open)
	a.AwaitList(to.Read, 1, 2, 3, 4, 5, 6)
	if n := late.calls.Load(); n >= 6 {
		a.Errorf("6 epochs that waited took %d calls", n)
	}
}

// lateSink wraps a sink, and lets calls pass once open is closed.
type lateSink struct {
	to    sheaf.BatchSink[Number]
	open  chan struct{}
	calls atomic.Int64
}

func (s *lateSink) Emit(context.Context, sheaf.Messages[Number]) error {
	return errors.New("a BatchSink has got a call of Emit")
}

func (s *lateSink) EmitBatch(ctx context.Context, batch []sheaf.Messages[Number]) error {
	select {
	case <-s.open:
	case <-ctx.Done():
		return ctx.Err()
	}
	if r, stores := s.to.(sheaf.Resumer); stores {
		if _, err := r.Resume(ctx, Output); err != nil {
			return err
		}
	}
	s.calls.Add(1)
	return s.to.EmitBatch(ctx, batch)
}
