package connecttest

import (
	"errors"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// Log is a log of JSON numbers.
type Log struct {
	Source  func() sheaf.Source[int] // as a new process would make it
	Append  func(records ...string)
	Gap     func()               // appends something that is no record for the source
	Away    func() (back func()) // stops its server
	Delete  func()               // deletes all records so far
	Refusal string               // part of the problem that names a deleted position

	// Connect, if set, lets an instance read the log in another way than by attaching its Source. It
	// gets the name for that.
	Connect func(in *sheaf.Instance[int, int, []int], name string)
}

// start starts an app that reads the log.
func (l Log) start(a *App) {
	if l.Connect == nil {
		a.Start(l.Source(), nil)
		return
	}
	a.Start(nil, nil)
	l.Connect(a.in, sourceName)
}

// Sources runs the cases for a source.
func Sources(t *testing.T, bed Bed[Log]) {
	runCases(t, bed, map[string]func(*App, Log){
		"resume": resumeSource, "gaps": readOverGaps, "server away": readThroughOutage, "poisoned record": readPoison, "deleted position": readDeleted,
	})
}

func resumeSource(a *App, l Log) {
	l.Append("1", "2")
	l.start(a)
	a.AwaitList(a.Sealed, 1, 2)
	l.Append("3")
	a.Crash()
	l.Append("4")
	l.start(a)
	a.AwaitList(a.Sealed, 1, 2, 3, 4)
	a.Stop()
}

func readOverGaps(a *App, l Log) {
	l.Gap()
	for _, record := range []string{"1", "2", "3"} {
		l.Append(record)
		l.Gap()
	}
	sheaftest.Source(a.T, l.Source(), 3)
	l.start(a)
	a.AwaitList(a.Sealed, 1, 2, 3)
	a.Stop()
	l.Append("4")
	l.start(a)
	a.AwaitList(a.Sealed, 1, 2, 3, 4)
}

func readThroughOutage(a *App, l Log) {
	l.Append("1")
	l.start(a)
	a.AwaitList(a.Sealed, 1)
	back := l.Away()
	if err := a.AwaitProblem(sourceName); strings.Contains(err.Error(), "skip-event") {
		a.Errorf("the advice would lose an event: %v", err)
	}
	a.Send(2) // epochs go on
	back()
	l.Append("3")
	a.AwaitList(a.Sealed, 1, 2, 3)
	a.awaitHealth()
}

func readPoison(a *App, l Log) {
	l.Append("1", "poison", "null", "2")
	l.start(a)
	a.AwaitList(a.Sealed, 1, 2)
	a.Stop()
	if bad, is := errors.AsType[*sheaf.UndecodableError](errors.Join(a.dead...)); !is || len(a.dead) != 2 || string(bad.Data) != "poison" {
		a.Errorf("got the dead letters %v, want two with their bytes", a.dead)
	}
}

func readDeleted(a *App, l Log) {
	l.Append("1")
	l.start(a)
	a.AwaitList(a.Sealed, 1)
	a.Stop()
	l.Append("2")
	l.Delete()
	l.Append("3", "4")
	l.start(a)
	_ = a.AwaitProblem(l.Refusal)
	a.Send(5)
	a.AwaitList(a.Sealed, 1, 5)
}
