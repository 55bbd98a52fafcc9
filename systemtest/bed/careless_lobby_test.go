//go:build slow

package bed_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// Guests share a lobby, and wait there for tickets. What each gets depends on how they interleave, so
// there is no model. Instead the lobby knows who waits, and each command checks I29 as it runs. It writes
// to shelves with Send: so only a turn that commits counts, and the record outlasts a deletion.
//
//	enterLobby ─▶ awaitTicket ─▶ leaveLobby ─▶ leaveLobby …        each later part has a method Failed
//	              dropIn ──────▶

type (
	// Lobby has the tickets.
	Lobby struct {
		Tickets int // unless it keeps them in a row
		Seats   map[string]lobbySeat
		Between string      // the guest whose next part must come before all else
		Bells   []time.Time // of its timers that have yet to run
		Draft   word        // the last of a speech
		Speaks  bool
	}
	// lobbySeat is that of a guest between two of its parts.
	lobbySeat struct {
		Needs    int
		Deadline time.Time // zero if it does not wait, or may rightly be overtaken
	}
	// Excursion is a saga whose step is a guest.
	Excursion struct {
		Saga  saga.State
		Guest guest
	}
)

// guest is a program with parts.
type guest struct {
	Name, Lobby   string
	Needs         int
	Limit         time.Duration
	Patience      time.Duration // of the step that it is, if that gives up; Until then gets ErrTimeout too
	DropsIn       bool          // its first part waits
	Before, After string        // its steps around the wait
	ComesLate     bool          // one request of its race is refused
	Condition     string
	Rounds        int // of its last part
	Ending        string
	Luggage       string
}

type (
	enterLobby  guest
	awaitTicket guest
	dropIn      guest
	leaveLobby  guest
)

// isPatched tells a release that changes a condition and a reply, and is taken back.
type isPatched bool

const (
	patchedReply = "served by a patch"
	rowsLobby    = "rows"
	grievances   = "grievances" // the shelf for violations
	// clockSlack is by how much the deadline that a lobby expects may be off.
	clockSlack = 100 * time.Millisecond
)

// ticketRows has a row with the tickets, among others that push it into a page.
var ticketRows = entity.NewCollection[Lobby, int, string]("tickets")

func (l *Lobby) tickets(t *entity.Turn) int {
	row, _ := ticketRows.Get(t, 0)
	return l.Tickets + len(row)
}

func (l *Lobby) addTickets(t *entity.Turn, n int) {
	if t.ID() != rowsLobby {
		l.Tickets += n
		return
	}
	ticketRows.Put(t, 0, hugeText[:l.tickets(t)+n])
	for i := ticketRows.Len(t); i < 4; i++ {
		ticketRows.Put(t, i, hugeText[:6000])
	}
}

func (l *Lobby) seat(name string, s lobbySeat) {
	if l.Seats == nil {
		l.Seats = map[string]lobbySeat{}
	}
	l.Seats[name] = s
}

func jot(t *entity.Turn, shelf, text string) { entity.Send(t, shelf, piece{Name: text}) }

func complain(t *entity.Turn, format string, args ...any) {
	jot(t, grievances, fmt.Sprintf(format, args...))
}

// unrest says why no new command may run in a lobby with some tickets; empty if one may.
func (l *Lobby) unrest(tickets int) string {
	if l.Between != "" {
		return "the next part of " + l.Between
	}
	for name, s := range l.Seats {
		if !s.Deadline.IsZero() && s.Needs <= tickets {
			return "the ready waiter " + name
		}
	}
	return ""
}

// admit begins each new command.
func (l *Lobby) admit(t *entity.Turn) {
	if what := l.unrest(l.tickets(t)); what != "" {
		complain(t, "a command has overtaken %s", what)
	}
}

// isSound reports whether nothing may overtake the guest once it is ready by the tickets.
func (g guest) isSound() bool {
	unsound := []string{"panics", "hangs", "random", "barred by a patch"}
	return g.After != "cycle" && !slices.Contains(unsound, g.Condition)
}

func (c enterLobby) Answer(t *entity.Turn, l *Lobby) (string, error) {
	l.admit(t)
	if err := guest(c).takeSteps(t, c.Before, c.Name+" before"); err != nil {
		return "", err
	}
	s := lobbySeat{Needs: c.Needs}
	if guest(c).isSound() {
		s.Deadline = time.Now().Add(c.Limit)
	}
	l.seat(c.Name, s)
	jot(t, c.Name, "entered")
	if c.Lobby == "crowd" {
		c.Luggage = hugeText[:450<<10] // a source could not send as much
	}
	return entity.Continue(t, awaitTicket(c))
}

func (c awaitTicket) Answer(t *entity.Turn, l *Lobby) (string, error) {
	if c.Condition == "scrawls" {
		waits := true
		defer func() {
			if waits {
				l.Tickets = -100
			}
		}()
		err := guest(c).wait(t, l)
		waits = false
		return guest(c).afterWait(t, l, err)
	}
	return guest(c).afterWait(t, l, guest(c).wait(t, l))
}

func (c dropIn) Answer(t *entity.Turn, l *Lobby) (string, error) {
	err := guest(c).wait(t, l)
	jot(t, c.Name, "entered")
	return guest(c).afterWait(t, l, err)
}

// wait uses the bazaar only where it must, since that makes the review repeat.
func (g guest) wait(t *entity.Turn, l *Lobby) error {
	ready := l.tickets(t) >= g.Needs
	switch {
	case g.Condition == "in an if" && ready:
		return nil
	case g.Condition == "clock":
		ready = ready || t.Now().IsZero()
	case g.Condition == "barred by a patch":
		ready = ready && !bool(entity.Use[isPatched](t))
	case g.Condition == "random":
		ready = ready && rand.N(2) == 0
	case g.Condition == "panics" && ready:
		turnStepper{z: entity.Use[*bazaar](t)}.bug(g.Name)
	case g.Condition == "hangs" && ready:
		z := entity.Use[*bazaar](t)
		if _, hasHung := z.firsts.LoadOrStore(g.Name, time.Now()); !hasHung {
			z.count("conditions that hang", 1)
			<-z.over.Done()
			panic("the schedule is over")
		}
	}
	return t.Until(ready, g.Limit)
}

var errNoTicket = errors.New("no ticket has come")

func (g guest) afterWait(t *entity.Turn, l *Lobby, err error) (string, error) {
	if errors.Is(err, entity.ErrTimeout) {
		return "", errNoTicket
	} else if err != nil {
		return "", err
	}
	if err := g.takeSteps(t, g.After, g.Name+" after"); err != nil {
		return "", err
	}
	if l.Between != "" {
		complain(t, "a waiter has overtaken the next part of %s", l.Between)
	}
	l.addTickets(t, -g.Needs)
	l.seat(g.Name, lobbySeat{})
	l.Between = g.Name
	return entity.Continue(t, leaveLobby(g))
}

func (g guest) takeSteps(t *entity.Turn, sort, name string) error {
	left, right := name+" left", name+" right"
	switch sort {
	case "nap":
		return t.Sleep(2 * time.Second)
	case "call":
		g.learn(t, name, waitFor(entity.CallStep(t, toll{Name: name}).Stays())())
	case "deadline":
		g.learn(t, name, waitFor(entity.CallStep(t, toll{Name: name}).Stays().Within(200*time.Millisecond))())
	case "unawaited":
		entity.TellStep(t, "stock", piece{Name: name}).Stays()
	case "race of calls":
		runRace(t, g, name, entity.CallStep(t, toll{Name: left}).Stays(), entity.CallStep(t, toll{Name: right}).Stays())
	case "race of requests":
		runRace(t, g, name, entity.TellStep(t, left, piece{Name: left}).Stays(),
			entity.TellStep(t, right, piece{Name: right, SoldOut: g.ComesLate}).Stays())
	case "cycle":
		return waitFor(entity.TellStep(t, "for "+g.Name+" again", callBack{g.Lobby}).Stays())()
	}
	return nil
}

// learn writes down what a step has reported.
func (g guest) learn(t *entity.Turn, effect string, err error) {
	if err == nil {
		jot(t, g.Name, "has "+effect)
	} else {
		jot(t, g.Name, "lacks "+effect)
	}
}

func runRace[R any](t *entity.Turn, g guest, name string, left, right entity.Step[R]) {
	winner, _, err := entity.First(left, right)
	errs := []error{waitFor(left)(), waitFor(right)()}
	g.learn(t, name+" left", errs[0])
	g.learn(t, name+" right", errs[1])
	if err == nil && errs[winner] != nil || err != nil && slices.Contains(errs, nil) {
		complain(t, "the race of %s has the winner %d, and the errors %v", name, winner, errs)
	} else if errors.Join(errs...) == nil {
		jot(t, g.Name, "races that both sides win")
	}
}

func (c leaveLobby) Answer(t *entity.Turn, l *Lobby) (string, error) {
	switch {
	case c.Rounds > 0 || c.Ending == "endless":
		c.Rounds--
		return entity.Continue(t, c)
	case c.Ending == "refuses", c.Ending == "cleans badly":
		return "", errNoPiece
	case c.Ending == "panics":
		turnStepper{z: entity.Use[*bazaar](t)}.bug(c.Name + " leaves")
	case c.Ending == "naps":
		if err := t.Sleep(time.Second); err != nil {
			return "", err
		}
	}
	l.dismiss(t, c.Name, "served")
	if c.Ending == "wordy" {
		return hugeText[:64<<10], nil
	}
	if entity.Use[isPatched](t) {
		jot(t, c.Name, patchedReply)
		return c.Name + patchedReply, nil
	}
	return c.Name, nil
}

func (c awaitTicket) Failed(t *entity.Turn, l *Lobby, err error) {
	expired := c.Limit > 0 && c.Patience == 0 && errors.Is(err, errNoTicket)
	if deadline := l.Seats[c.Name].Deadline; expired && !deadline.IsZero() {
		jot(t, c.Name, "waits that time out")
		if due := deadline.Add(-clockSlack); time.Now().Before(due) || slices.ContainsFunc(l.Bells, due.After) {
			complain(t, "the deadline of %s has come too early", c.Name)
		}
	}
	if errors.Is(err, sheaf.ErrTooLarge) {
		jot(t, c.Name, "waits beyond the bound")
	}
	leaveLobby(c).Failed(t, l, err)
}

func (c leaveLobby) Failed(t *entity.Turn, l *Lobby, _ error) {
	if c.Ending == "cleans badly" {
		turnStepper{z: entity.Use[*bazaar](t)}.bug(c.Name + " cleans")
	}
	l.dismiss(t, c.Name, "cleaned")
}

func (l *Lobby) dismiss(t *entity.Turn, name, outcome string) {
	delete(l.Seats, name)
	if l.Between == name {
		l.Between = ""
	}
	jot(t, name, outcome)
}

// guestCommand is the first part of either sort.
type guestCommand struct{ Guest guest }

func (c guestCommand) Answer(t *entity.Turn, l *Lobby) (string, error) {
	if c.Guest.DropsIn {
		return dropIn(c.Guest).Answer(t, l)
	}
	t.StopRepeat(c.Guest.Name)
	return enterLobby(c.Guest).Answer(t, l)
}

func (c guestCommand) Apply(t *entity.Turn, l *Lobby) error {
	_, err := c.Answer(t, l)
	return err
}

func (c guestCommand) Refused(t *entity.Turn, _ *Runner, _ error) { jot(t, c.Guest.Name, "told no") }

// usher sends a guest to its lobby in some way.
type usher struct {
	Way   string
	Guest guest
}

func (c usher) Apply(t *entity.Turn, _ *Runner) error {
	switch to, command := c.Guest.Lobby, (guestCommand{c.Guest}); c.Way {
	case "entity":
		entity.Send(t, to, command)
	case "timer":
		entity.SendAfter(t, time.Second, to, command)
	case "step":
		told := "told no"
		step := entity.AskStep(t, to, command).Stays().Within(cmp.Or(c.Guest.Patience, time.Hour))
		switch reply, _ := step.Wait(); reply {
		case c.Guest.Name:
			told = "told yes"
		case c.Guest.Name + patchedReply:
			told = "told of a patch"
		}
		jot(t, c.Guest.Name, told)
	}
	return nil
}

// callBack closes a cycle with the guest whose step it is.
type callBack struct{ Lobby string }

func (c callBack) Apply(t *entity.Turn, _ *Runner) error {
	_ = waitFor(entity.TellStep(t, c.Lobby, bell{}).Stays())()
	return nil
}

// bell is a signal, or something else that happens to a lobby.
type bell struct {
	Sort  string
	After time.Duration // it first becomes a timer
	Due   time.Time     // of that timer
	Guest guest         // of a schedule
}

func (c bell) Apply(t *entity.Turn, l *Lobby) error {
	l.admit(t)
	if c.After > 0 {
		due := t.Now().Add(c.After)
		l.Bells = append(l.Bells, due)
		entity.SendAfter(t, c.After, t.ID(), bell{Sort: c.Sort, Due: due})
		return nil
	}
	l.Bells = slices.DeleteFunc(l.Bells, c.Due.Equal)
	for name, s := range l.Seats {
		if !s.Deadline.IsZero() && s.Deadline.Add(clockSlack).Before(c.Due) {
			complain(t, "a timer has overtaken the deadline of %s", name)
		}
	}

	switch c.Sort {
	case "ticket":
		l.addTickets(t, 1)
	case "recall":
		l.addTickets(t, -l.tickets(t))
	case "hold":
		_ = t.Sleep(4 * time.Second) // it commits after an abort too
	case "schedule":
		return entity.Repeat(t, c.Guest.Name, entity.Schedule{Every: time.Second}, guestCommand{c.Guest})
	case "speech":
		l.Speaks = true
		entity.Call(t, speech{t.ID()})
	case "delete":
		for _, name := range slices.Sorted(maps.Keys(l.Seats)) {
			jot(t, name, "deleted")
		}
		t.Delete()
	}
	return nil
}

// hush stops whatever holds a lobby.
type hush struct{}

func (hush) Passes() {}

func (hush) Apply(t *entity.Turn, _ *Lobby) error {
	t.Abort(errStopped)
	return nil
}

// toll is a guest's request to the bank.
type toll struct {
	entity.Returns[bool]
	Name string
}

// speech is a call that reports its words, and returns the last.
type (
	speech struct{ Lobby string }
	word   struct{ Attempt, N int }
)

// speak ignores its context and its errors. Its first attempt outlasts the time-out.
func (z *bazaar) speak(ctx context.Context, _ string, s speech) (word, error) {
	pause := 50 * time.Millisecond
	if z.sinceFirst("speech in "+s.Lobby) == 0 {
		pause = 2 * time.Second
	}
	w := word{Attempt: rand.Int()}
	for w.N < 4 {
		w.N++
		if entity.Report(context.WithoutCancel(ctx), w) != nil {
			z.count("late reports", 1)
		}
		z.pause(z.over, pause)
	}
	return w, nil
}

func (w word) Apply(t *entity.Turn, l *Lobby) error {
	l.admit(t)
	if !l.Speaks || w.N > 1 && l.Draft != (word{w.Attempt, w.N - 1}) {
		complain(t, "attempts mix: %v follows %v, and the call is pending: %v", w, l.Draft, l.Speaks)
	}
	l.Draft = w
	return nil
}

func (speech) Done(t *entity.Turn, l *Lobby, last word, err error) {
	l.admit(t)
	if last != l.Draft || err != nil {
		complain(t, "attempts mix: the outcome %v, %v follows %v", last, err, l.Draft)
	}
	l.Speaks = false
}

func (z *bazaar) lobbyParts(version int) []entity.Part {
	tell := func(text string) func(Excursion) entity.Event {
		return func(o Excursion) entity.Event { return entity.Telling(o.Guest.Name, piece{Name: text}) }
	}
	visit := func(o Excursion) entity.Event { return entity.Telling(o.Guest.Lobby, guestCommand{o.Guest}) }
	pay := func(ctx context.Context, id string, c toll) (bool, error) {
		return z.remit(ctx, id, remit{Name: c.Name})
	}
	limits := entity.CallLimits{Timeout: 2 * time.Second}
	parts := []entity.Part{
		saga.New(1000*time.Hour, saga.Tell("begin", tell("excursions"), tell("told no")),
			saga.Tell("visit", visit, tell("undone")), saga.Tell("end", tell("told yes"), tell("undone"))),
		entity.Answers[guestCommand](), entity.Answers[awaitTicket](), entity.Answers[leaveLobby](),
		entity.Applies[usher](), entity.Applies[callBack](), entity.Applies[bell](), entity.Applies[hush](),
		entity.Applies[word](), entity.Calls(pay, limits), entity.Calls(z.speak, limits), ticketRows.Part(),
	}
	for from := range version {
		parts = append(parts, entity.MigrateFrom[awaitTicket](from, func(c awaitTicket) awaitTicket {
			if c.Condition == "waived by a deploy" {
				c.Needs = 0
			}
			return c
		}))
	}
	return parts
}
