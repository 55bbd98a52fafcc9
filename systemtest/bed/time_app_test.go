//go:build slow

package bed_test

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// This file has the app of a [theatre]. A pass expires by a timer unless it is paid, and a second timer then
// frees its seat. Each payment comes from a log, and passes some booths.

type (
	theatreKinds struct {
		Pass  *Pass
		Booth *Booth
	}

	// Pass is what the twins are judged by.
	Pass struct {
		Status    string
		Deadline  time.Time
		Reached   time.Time // by its payment
		ExpiredAt time.Time
		LatestBid time.Time // when the last caller has asked who has found it open
		Timers    [2]entity.Timer
	}

	// Booth is any other entity.
	Booth struct {
		Count   int
		Tokens  int
		IsTaken bool
	}
)

const (
	passOpen    = "open"
	passPaid    = "paid"
	passExpired = "expired"
)

type (
	issuePass  struct{ Lasts time.Duration }
	expirePass struct{}
	freeSeat   struct{}
	bidForPass struct{ At time.Time }
	payPass    struct{ Charge time.Duration }

	// outsideWork is a call that takes some time.
	outsideWork struct {
		Takes time.Duration
		Fails bool
	}
	// chargePass is one of a pass.
	chargePass struct{ Takes time.Duration }
)

func seatOf(pass string) string { return "seat of " + pass }

func (c issuePass) Apply(t *entity.Turn, p *Pass) error {
	p.Status = passOpen
	p.Deadline = t.Now().Add(c.Lasts)
	p.Timers[0] = entity.SendAfter(t, c.Lasts, t.ID(), expirePass{})
	p.Timers[1] = entity.SendAfter(t, c.Lasts, seatOf(t.ID()), freeSeat{})
	return nil
}

func (expirePass) Apply(t *entity.Turn, p *Pass) error {
	p.Status = passExpired
	p.ExpiredAt = t.Now()
	return nil
}

func (freeSeat) Apply(_ *entity.Turn, seat *Booth) error {
	seat.Count++
	return nil
}

func (c bidForPass) Apply(_ *entity.Turn, p *Pass) error {
	if p.Status == passOpen {
		p.LatestBid = c.At
	}
	return nil
}

// Apply cancels the timers only after the charge, which may outlast them.
func (c payPass) Apply(t *entity.Turn, p *Pass) error {
	p.Reached = t.Now()
	if p.Status != passOpen {
		return nil
	}
	if _, err := entity.CallStep(t, chargePass{c.Charge}).Stays().Wait(); err != nil {
		return err
	}
	p.Status = passPaid
	t.Cancel(p.Timers[0])
	t.Cancel(p.Timers[1])
	return nil
}

func (outsideWork) Done(*entity.Turn, *Booth, bool, error) {}
func (chargePass) Done(*entity.Turn, *Pass, bool, error)   {}

func doCharge(ctx context.Context, id string, c chargePass) (bool, error) {
	return doOutsideWork(ctx, id, outsideWork{Takes: c.Takes})
}

func doOutsideWork(ctx context.Context, _ string, c outsideWork) (bool, error) {
	select {
	case <-time.After(c.Takes):
	case <-ctx.Done():
		return false, ctx.Err()
	}
	if c.Fails {
		return false, entity.Final(errors.New("the hook's host is dead"))
	}
	return true, nil
}

// boothVisit is what a booth does with a payment, before it passes that on.
type boothVisit struct {
	Booth string
	Call  time.Duration
	Sleep time.Duration
	Asks  bool // it waits for the next booth, as a step
}

// passPayment is for the booth of its first visit.
type passPayment struct {
	Route []boothVisit
	Pass  string
	Pay   payPass
}

func (c passPayment) Apply(t *entity.Turn, b *Booth) error {
	here := c.Route[0]
	if here.Call > 0 {
		if _, err := entity.CallStep(t, outsideWork{Takes: here.Call}).Stays().Wait(); err != nil {
			return err
		}
	}
	if here.Sleep > 0 {
		if err := t.Sleep(here.Sleep); err != nil {
			return err
		}
	}
	b.Count++

	c.Route = c.Route[1:]
	switch {
	case len(c.Route) == 0:
		entity.Send(t, c.Pass, c.Pay)
	case here.Asks:
		_, err := entity.TellStep(t, c.Route[0].Booth, c).Stays().Wait()
		return err
	default:
		entity.Send(t, c.Route[0].Booth, c)
	}
	return nil
}

// ringHook posts to a dead host.
type ringHook struct{ Takes time.Duration }

func (c ringHook) Apply(t *entity.Turn, _ *Booth) error {
	_, _ = entity.CallStep(t, outsideWork{Takes: c.Takes, Fails: true}).Stays().Wait() // the next one gets its try
	return nil
}

// A mailer takes a token for each letter from a limiter, which a third entity refills by a schedule.
type (
	mailLetter  struct{ Text string }
	takeToken   struct{}
	refillToken struct{}
	tickRefill  struct{}
	windRefill  struct{}
	stopRefill  struct{}
)

func (mailLetter) Apply(t *entity.Turn, mailer *Booth) error {
	if _, err := entity.TellStep(t, "limiter", takeToken{}).Stays().Wait(); err != nil {
		return err
	}
	mailer.Count++
	return nil
}

func (takeToken) Apply(t *entity.Turn, limiter *Booth) error {
	if err := t.Until(limiter.Tokens > 0, 24*time.Hour); err != nil {
		return err
	}
	limiter.Tokens--
	return nil
}

func (refillToken) Apply(_ *entity.Turn, limiter *Booth) error {
	limiter.Tokens = 160
	return nil
}

func (tickRefill) Apply(t *entity.Turn, _ *Booth) error {
	entity.Send(t, "limiter", refillToken{})
	return nil
}

func (windRefill) Apply(t *entity.Turn, _ *Booth) error {
	return entity.Repeat(t, "refill", entity.Schedule{Every: 10 * time.Second}, tickRefill{})
}

func (stopRefill) Apply(t *entity.Turn, _ *Booth) error {
	t.StopRepeat("refill")
	return nil
}

// A printer takes a lock for each job, and sets a timer that gives it back. Its next job waits for that timer.
type (
	printJob   struct{}
	takeLock   struct{}
	returnLock struct{}
)

func (printJob) Apply(t *entity.Turn, printer *Booth) error {
	if _, err := entity.TellStep(t, "lock", takeLock{}).Stays().Wait(); err != nil {
		return err
	}
	printer.Count++
	entity.SendAfter(t, 10*time.Second, "lock", returnLock{})
	return nil
}

func (takeLock) Apply(t *entity.Turn, lock *Booth) error {
	if err := t.Until(!lock.IsTaken, 24*time.Hour); err != nil {
		return err
	}
	lock.IsTaken = true
	return nil
}

func (returnLock) Apply(_ *entity.Turn, lock *Booth) error {
	lock.IsTaken = false
	return nil
}

// attendant is the program of a process of a [theatre].
type attendant struct {
	*job
	th *theatre
	in *entity.Instance[theatreKinds]
}

// open implements [program].
func (u *attendant) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	app := entity.NewApp[theatreKinds](u.name,
		entity.Applies[issuePass](), entity.Applies[expirePass](), entity.Applies[freeSeat](),
		entity.Applies[bidForPass](), entity.Applies[payPass](), entity.Applies[passPayment](),
		entity.Applies[ringHook](), entity.Applies[mailLetter](), entity.Applies[takeToken](),
		entity.Applies[refillToken](), entity.Applies[tickRefill](), entity.Applies[windRefill](),
		entity.Applies[stopRefill](), entity.Applies[printJob](), entity.Applies[takeLock](),
		entity.Applies[returnLock](), entity.Calls(doOutsideWork, entity.CallLimits{}),
		entity.Calls(doCharge, entity.CallLimits{}),
	)
	drawShelves(&app, u.th.world)
	app.FollowSources = u.th.isStrict
	u.in, err = sheaf.Open(ctx, cfg, app)
	return u.in, err
}

// begin implements [program].
func (u *attendant) begin() {
	if u.elastic || u.p.id == u.members[0] {
		u.keepTrying("attach", func() error {
			_, err := u.in.Attach(u.p.ctx, "payments", u.th.log)
			return err
		})
	}
}
