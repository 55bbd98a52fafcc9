package connecttest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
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
		"deleted position": writeWithoutPosition,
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
