// Package kills_test kills a program with an output, as one process and as a cluster, and compares what its database has with a plain loop.
package kills_test

import (
	"bufio"
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/zstd"
	_ "modernc.org/sqlite"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
)

// The program that the tests kill: it watches the delays of airports, and the flights of routes. An alert leaves whenever the mean delay of
// an airport crosses a line, and a session when a route has had no flight for some hours. Both go into a database. Now and then the program
// asks how often it has asked.

// flight is a row of the input, which counts for its airport and for its route, or a question.
type flight struct {
	Airport string
	Route   string // empty for a question
	Time    time.Time
	Delay   int
	Asks    bool
}

type airport struct {
	Flights, Delay int
	Late           bool // the mean delay is above the line
	Questions      int
	Session        session // of a route
}

// session is a row of flights of a route, with less than silence between them.
type session struct {
	Route       string
	First, Last time.Time
	Flights     int
}

const silence = 5 * time.Hour

// add adds a flight, and returns the session before it if that is over.
func (s *session) add(f flight) (before session) {
	if s.Flights > 0 && !f.Time.Before(s.Last.Add(silence)) {
		before, *s = *s, session{}
	}
	if s.Flights++; s.Flights == 1 {
		s.Route, s.First = f.Route, f.Time
	}
	s.Last = f.Time
	return before
}

type alert struct {
	Airport string
	Flights int
	Late    bool
}

const line = 8 // minutes

// add counts a flight, and reports whether the mean delay crosses the line with it.
func (a *airport) add(f flight) (crossed bool) {
	a.Flights++
	a.Delay += f.Delay
	late := a.Delay > line*a.Flights
	crossed, a.Late = late != a.Late, late
	return crossed
}

var (
	alerts   = sheaf.NewOutput[alert]("alerts")
	sessions = sheaf.NewOutput[session]("sessions")
)

func watcher(db *sql.DB) sheaf.App[string, flight, airport] {
	return sheaf.App[string, flight, airport]{
		Name: "delays",
		KeysOf: func(to []string, f flight) []string {
			if to = append(to, f.Airport); !f.Asks {
				to = append(to, f.Route)
			}
			return to
		},
		Update: func(t *sheaf.Turn, a *airport, f flight) error {
			switch {
			case f.Asks:
				a.Questions++
				sheaf.Answer(t, a.Questions)
			case sheaf.KeyOf[string](t) == f.Route:
				if before := a.Session.add(f); before.Flights > 0 { // its wake-up has not run yet
					sessions.Emit(t, before)
				}
				t.WakeAt(f.Time.Add(silence))
			case a.add(f):
				alerts.Emit(t, alert{f.Airport, a.Flights, a.Late})
			}
			return nil
		},
		TimeOf:     func(f flight) time.Time { return f.Time },
		MinSources: parts,
		Wake: func(t *sheaf.Turn, _ string, a *airport) error {
			sessions.Emit(t, a.Session)
			t.Delete()
			return nil
		},
		Outputs: []sheaf.Outlet{
			alerts.To(table(db, func(a alert) string { return a.Airport })),
			sessions.To(table(db, func(s session) string { return s.Route })),
		},
	}
}

// table returns a sink that stores each message as a row.
func table[M any](db *sql.DB, key func(M) string) sheaf.Sink[M] {
	return sqlsink.New(db, func(ctx context.Context, tx *sql.Tx, m sheaf.Messages[M]) error {
		for _, x := range m.All {
			if _, err := tx.ExecContext(ctx, "INSERT INTO messages (key, text) VALUES (?, ?)", key(x.Value), fmt.Sprint(x.Value)); err != nil {
				return err
			}
		}
		return nil
	})
}

// parts is the number of sources.
const parts = 3

// rows are the rows of a file that belong to one of n parts: all flights of an airport are in one part. The position of a row is its number
// in the file.
type rows struct {
	file    string
	part, n uint32
	rate    int // rows of the file per second; 0 for no limit
}

func (r rows) Log() string { return fmt.Sprint(r.file, " ", r.part, " of ", r.n) }

func (r rows) Open(_ context.Context, position uint64) (sheaf.Reader[flight], error) {
	f, err := os.Open(r.file)
	if err != nil {
		return nil, err
	}
	z, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	lines := bufio.NewScanner(z)
	lines.Scan() // the names of the columns
	p := &part{rows: r, close: func() error { z.Close(); return f.Close() }, lines: lines}
	for p.at < position && lines.Scan() {
		p.at++
	}
	p.began, p.from = time.Now(), p.at
	return p, nil
}

type part struct {
	rows
	close func() error
	lines *bufio.Scanner
	at    uint64 // number of the newest row
	began time.Time
	from  uint64
}

func (p *part) Close() error { return p.close() }

func (p *part) Read(ctx context.Context, into []flight, positions []uint64) (n int, err error) {
	for n < len(into) {
		if due := time.Until(p.began.Add(time.Duration(p.at-p.from) * time.Second / time.Duration(max(p.rate, 1)))); p.rate > 0 && due > 0 {
			if n > 0 {
				return n, nil
			}
			select {
			case <-time.After(due):
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		}
		if !p.lines.Scan() {
			if p.lines.Err() != nil {
				return n, p.lines.Err()
			}
			return n, io.EOF
		}
		p.at++
		columns := strings.Split(p.lines.Text(), ",")
		hash := fnv.New32a()
		_, _ = io.WriteString(hash, columns[1])
		if hash.Sum32()%p.n != p.part {
			continue
		}
		delay, err := strconv.Atoi(columns[3])
		if err != nil {
			return n, err
		}
		at, err := time.Parse("2006-01-02T15:04", columns[0])
		if err != nil {
			return n, err
		}
		into[n], positions[n] = flight{Airport: columns[1], Route: columns[1] + "-" + columns[2], Time: at, Delay: delay}, p.at
		n++
	}
	return n, nil
}

// openDatabase opens the database of all members.
func openDatabase(ctx context.Context, file string) (*sql.DB, error) {
	db, err := sql.Open("sqlite", "file:"+file+"?_pragma=busy_timeout(10000)&_pragma=journal_mode(wal)&_txlock=immediate")
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	_, err = db.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS messages (id INTEGER PRIMARY KEY AUTOINCREMENT, key TEXT, text TEXT)")
	return db, err
}

// watch is the program. It prints an answer per line, and ends when all rows are sealed, or at SIGTERM.
func watch(args []string) (err error) {
	f := flag.NewFlagSet("watch", flag.ContinueOnError)
	config, database := f.String("config", "", ""), f.String("database", "", "")
	file, rate := f.String("file", "", ""), f.Int("rate", 0, "")
	if err := f.Parse(args); err != nil {
		return err
	}
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	state, err := backend.Load(*config)
	if err != nil {
		return err
	}
	db, err := openDatabase(ctx, *database)
	if err != nil {
		return err
	}
	in, err := sheaf.Open(ctx, sheaf.Config{State: state, Epoch: 100 * time.Millisecond}, watcher(db))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close(context.Background())) }()
	var ended []<-chan struct{}
	for i := range uint32(parts) {
		done, err := in.Attach(ctx, fmt.Sprint("rows-", i), rows{*file, i, parts, *rate})
		if err != nil {
			return err
		}
		ended = append(ended, done)
	}
	fmt.Println("ready")
	asker, err := in.Producer(ctx, "questions-"+state.InstanceID)
	if err != nil {
		return err
	}
	for _, done := range ended {
		for over := false; !over; {
			select {
			case <-done:
				over = true
			case <-in.Done():
				return in.Err()
			case <-time.After(200 * time.Millisecond):
				if n, err := sheaf.Ask[int](ctx, asker, flight{Airport: "ORD", Asks: true}); err == nil {
					fmt.Println("answer", n)
				}
			}
		}
	}
	fmt.Println("ended")
	<-ctx.Done() // the others may need this member
	return nil
}
