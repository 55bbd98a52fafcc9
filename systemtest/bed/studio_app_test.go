//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type studioKinds struct {
	Film *Film
	Gala *Gala
}

// Film counts the ends of its calls.
type Film struct {
	Ends      map[int]int // by scene
	FirstCall string      // the id of the call for scene 0
	Cancelled bool
	Frames    int    // that the newest attempt has reported
	Flaw      string // what it has got, and must not have
}

// Gala is a saga with one call.
type Gala struct {
	Saga saga.State
	Plot plot
}

// plot says what the attempts of a call do.
type plot struct {
	Film    string
	Scene   int
	Takes   time.Duration
	Fails   int  // so many attempts at first
	Kills   int  // so many end their processes
	Hangs   bool // the first lasts until its context ends
	Refused bool // it ends with a final error
	Frames  int  // that each reports
	Bytes   int  // of its result
	Padding string
}

func (p plot) id() string { return fmt.Sprint(p.Film, "/", p.Scene) }

// The requests, and a result.
type (
	shoot struct {
		Plot       plot
		Migrations int
	}
	footage struct {
		Of   shoot // so a migration of the request also changes what the result means
		Data string
	}
	stunt struct {
		entity.Returns[bool]
		Plot plot
	}
	tidyUp struct { // undoes a stunt
		entity.Returns[bool]
		Plot plot
	}
)

func (s shoot) Done(_ *entity.Turn, f *Film, got footage, err error) {
	f.end(s.Plot)
	if err == nil && (got.Of != s || len(got.Data) != s.Plot.Bytes || f.Frames != s.Plot.Frames) {
		f.Flaw = fmt.Sprintf("%d frames, and %d bytes for %.20v", f.Frames, len(got.Data), got.Of)
	}
}

func (f *Film) end(p plot) {
	if f.Ends == nil {
		f.Ends = map[int]int{}
	}
	f.Ends[p.Scene]++
}

// The commands.
type (
	shootScenes struct {
		Plot   plot
		Scenes int
	}
	exposeFrame struct{ Number int }
	cancelScene struct{}
	dareStunt   struct {
		Plot   plot
		Within time.Duration // 0 for no deadline
		Races  bool
	}
	stopStunt struct{}
)

func (c shootScenes) Apply(t *entity.Turn, f *Film) error {
	for c.Plot.Scene = range c.Scenes {
		entity.Call(t, shoot{Plot: c.Plot})
		if c.Plot.Scene == 0 {
			f.FirstCall = t.CallID()
		}
	}
	return nil
}

func (c exposeFrame) Apply(_ *entity.Turn, f *Film) error {
	if c.Number != 1 && c.Number != f.Frames+1 {
		f.Flaw = fmt.Sprintf("frame %d after frame %d", c.Number, f.Frames)
	}
	f.Frames = c.Number
	return nil
}

func (cancelScene) Apply(t *entity.Turn, f *Film) error {
	f.Cancelled = t.CancelCall(f.FirstCall) || f.Cancelled
	return nil
}

// sendStunt spares its caller the wait for the steps.
type sendStunt struct{ Stunt dareStunt }

func (c sendStunt) Apply(t *entity.Turn, _ *Film) error {
	entity.Send(t, t.ID(), c.Stunt)
	return nil
}

func (c dareStunt) Apply(t *entity.Turn, f *Film) error {
	step := entity.CallStep(t, stunt{Plot: c.Plot}).Undo(func() { entity.CallStep(t, tidyUp{Plot: c.Plot}) })
	if c.Within > 0 {
		step = step.Within(c.Within)
	}
	if c.Races {
		double := entity.CallStep(t, stunt{Plot: plot{Film: c.Plot.Film, Scene: 1, Takes: time.Second}}).Stays()
		_, _, _ = entity.First(step, double)
	}
	_, _ = step.Wait() // the film ends in any case
	f.end(c.Plot)
	return nil
}

func (stopStunt) Passes() {}

func (stopStunt) Apply(t *entity.Turn, _ *Film) error {
	t.Abort(errStopped)
	return nil
}

// filmCrew is the program of a process of a [studio].
type filmCrew struct {
	*job
	studio *studio
	limits entity.CallLimits
	films  *entity.Instance[studioKinds]
}

// open implements [program].
func (c *filmCrew) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	hold := func(ctx context.Context, _ string, g *Gala) error { return c.act(ctx, "gala", g.Plot) }
	callOff := func(_ context.Context, _, _ string, g Gala) error {
		c.studio.takes.checkUndoing(g.Plot)
		return nil
	}
	dare := func(ctx context.Context, _ string, s stunt) (bool, error) { return true, c.act(ctx, "stunt", s.Plot) }
	tidy := func(_ context.Context, _ string, u tidyUp) (bool, error) {
		c.studio.takes.checkUndoing(u.Plot)
		return true, nil
	}
	film := func(ctx context.Context, _ string, s shoot) (footage, error) {
		return footage{s, strings.Repeat("x", s.Plot.Bytes)}, c.act(ctx, "shoot", s.Plot)
	}
	ofSaga := c.limits
	ofSaga.Heartbeat = 0 // a saga's call must have none
	parts := []entity.Part{
		entity.Applies[shootScenes](), entity.Applies[exposeFrame](), entity.Applies[cancelScene](),
		entity.Applies[sendStunt](), entity.Applies[dareStunt](), entity.Applies[stopStunt](),
		entity.Calls(film, c.limits), entity.Calls(dare, c.limits), entity.Calls(tidy, entity.CallLimits{}),
		saga.New(time.Hour, saga.Call("hold", hold, callOff, ofSaga)),
	}
	parts = append(parts, c.studio.room.parts(c.p)...)
	if c.studio.migrates && c.settings.version > 0 {
		parts = append(parts, entity.MigrateFrom[shoot](0, func(s shoot) shoot { return shoot{s.Plot, 1} }))
	}

	app := entity.NewApp[studioKinds](c.name, parts...)
	drawShelves(&app, c.studio.world)
	app.Version = c.settings.version
	app.Reversible = !c.studio.migrates
	c.films, err = sheaf.Open(ctx, cfg, app)
	return c.films, err
}

// begin implements [program].
func (*filmCrew) begin() {}

var errFluffed = errors.New("the take was fluffed")

// act is the function of all calls.
func (c *filmCrew) act(ctx context.Context, callType string, p plot) (err error) {
	x := &filmTake{ctx: ctx, by: c, callType: callType, plot: p}
	number := c.studio.takes.begin(x)
	defer func() { c.studio.takes.end(x, err) }()
	if number <= p.Kills {
		c.p.crash()
	}
	if number == 1 && p.Hangs {
		p.Takes = 2 * takeTimeout
	}

	for frame := range p.Frames {
		if err := entity.Report(ctx, exposeFrame{frame + 1}); err != nil {
			return err
		}
	}
	if err := c.workSilently(x, p.Takes); err != nil {
		return err
	}
	switch {
	case number <= p.Fails:
		return errFluffed
	case p.Refused:
		return entity.Final(errRefused)
	}
	return nil
}

// workSilently passes the rest of an attempt without a report, and checks what its Heartbeat makes of that.
func (c *filmCrew) workSilently(x *filmTake, takes time.Duration) (err error) {
	began := time.Now()
	select {
	case <-time.After(takes):
	case <-x.ctx.Done():
		err = x.ctx.Err()
	}

	silence := time.Since(began)
	hasHeartbeat := c.limits.Heartbeat > 0 && x.callType == "shoot" // a step cannot report
	isMissed := err != nil && strings.Contains(context.Cause(x.ctx).Error(), "no report has come")
	switch {
	case hasHeartbeat && silence > takeHeartbeat:
		c.studio.trace.failf("silent beyond its Heartbeat: %s for %v", x.plot.id(), silence)
	case isMissed && (!hasHeartbeat || silence < takeHeartbeat):
		c.studio.trace.failf("ended before its Heartbeat: %s %s after %v", x.callType, x.plot.id(), silence)
	case isMissed:
		c.studio.count("missed heartbeats", 1)
	}
	return err
}
