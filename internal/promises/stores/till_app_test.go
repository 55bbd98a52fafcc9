//go:build slow

package stores_test

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/sheaf-go/sheaf"
)

// The till is a stream app on the types of the first script. Some amounts stand for its faults.
const (
	unlucky = 13  // Update panics until the restart
	fatal   = 666 // Update always panics
	garbled = 999 // the source cannot decode the record until the restart
	tipped  = 50  // Update sends a cent to the account "tips"
)

type tillInstance = sheaf.Instance[string, payment, account]

func tillApp(to *sink[notice]) sheaf.App[string, payment, account] {
	notices := sheaf.NewOutput[notice]("notices")
	return sheaf.App[string, payment, account]{
		Name:  "till",
		Sends: true,
		KeyOf: func(p payment) string { return p.Account },
		Update: func(t *sheaf.Turn, a *account, p payment) error {
			a.Cents += p.Cents // an error or a panic takes this back
			switch {
			case p.Cents < 0:
				return errRefused
			case p.Cents == fatal:
				panic("no release applies this event")
			case p.Cents == unlucky:
				panicUntilRestart()
			case p.Cents == tipped:
				sheaf.Send(t, payment{Account: "tips", Cents: 1})
			}
			if p.Remind {
				t.WakeAt(t.Now().Add(5 * time.Second))
			}
			notices.Emit(t, notice{p.Account, *a})
			return nil
		},
		Wake: func(t *sheaf.Turn, key string, a *account) error {
			if key == "bad timer" {
				panicUntilRestart()
			}
			a.Reminders++
			notices.Emit(t, notice{key, *a})
			return nil
		},
		Outputs: []sheaf.Outlet{notices.To(to)},
	}
}

// sale is a record that its log has from some time on.
type sale struct {
	since time.Duration
	payment
}

// tape is a source, and its reader.
type tape struct {
	name   string
	sales  []sale
	isLive bool // it says when it is caught up, and never ends
	read   uint64
}

func (s *tape) Log() string { return s.name }
func (*tape) Close() error  { return nil }

func (s *tape) Open(_ context.Context, position uint64) (sheaf.Reader[payment], error) {
	reader := *s
	reader.read = position
	return &reader, nil
}

func (s *tape) Read(ctx context.Context, into []payment, _ []uint64) (int, error) {
	rest := s.sales[s.read:]
	switch {
	case len(rest) == 0 && !s.isLive:
		return 0, io.EOF
	case len(rest) == 0 || rest[0].since > sinceBegin():
		return 0, caughtUp(ctx)
	}
	s.read++
	if rest[0].Cents == garbled && sinceBegin() < restart {
		return 0, &sheaf.UndecodableError{Position: s.read, Data: []byte("?"), Err: errors.New("garbled")}
	}
	into[0] = rest[0].payment
	return 1, nil
}

// caughtUp waits for a moment, and then says that the log had no further record before that.
func caughtUp(ctx context.Context) error {
	progress := &sheaf.Progress{CaughtUp: time.Now()}
	select {
	case <-time.After(time.Second / 2):
		return progress
	case <-ctx.Done():
		return ctx.Err()
	}
}
