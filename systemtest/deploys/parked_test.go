//go:build slow

package deploys_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

type (
	plainNotice struct{ Text string }
	notice      struct{ Text, Sender string }
	notify      struct{}
)

var notices = sheaf.NewOutput[notice]("notices")

func (notify) Apply(t *entity.Turn, _ *Account) error {
	entity.Emit(t, notices, notice{"hello", "ann"})
	return nil
}

// halfBack is a cluster of two that is going back to version 1. Version 2 has changed no state, but a
// message that only it can read waits for the sink.
type halfBack struct {
	earlier, later *instance
	second         app
	sinkIsUp       atomic.Bool
	taken          atomic.Int64 // messages that the sink has got from version 2
	gets           atomic.Int64 // of the earlier member
}

func goHalfBack(s *site) *halfBack {
	c := &halfBack{second: shop(2, entity.Applies[notify]())}
	c.second.Outputs = []sheaf.Outlet{notices.To(sheaf.SinkFunc[notice](c.take))}
	first := shop(1)
	discard := sheaf.SinkFunc[plainNotice](func(context.Context, sheaf.Messages[plainNotice]) error { return nil })
	first.Outputs = []sheaf.Outlet{sheaf.NewOutput[plainNotice]("notices").To(discard)}

	members := make([]*instance, 1)
	s.roll(members, first, func(int) { s.tell(members[0], pay()) })
	s.roll(members, c.second, func(int) { s.tell(members[0], entity.Telling("ann", notify{})) })
	c.later = members[0]

	ctx := storehook.With(s.context(), func(o backend.Objects) backend.Objects { return countedGets{o, &c.gets} })
	var err error
	c.earlier, err = sheaf.Open(ctx, s.member(1), first)
	must(s.t, err)
	s.t.Cleanup(func() { crash(c.earlier) })
	pass(20 * time.Second)
	return c
}

func (c *halfBack) take(_ context.Context, m sheaf.Messages[notice]) error {
	if !c.sinkIsUp.Load() {
		return errors.New("the sink is down")
	}
	c.taken.Add(int64(len(m.All)))
	return nil
}

type countedGets struct {
	backend.Objects
	count *atomic.Int64
}

func (c countedGets) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	c.count.Add(1)
	<-time.After(10 * time.Millisecond) // or else a loop without a pause would stop virtual time
	return c.Objects.Get(ctx, key, part)
}

func TestReleaseThatHasStoredOnlyMessagesStaysUntilTheSinkHasThem(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		c := goHalfBack(s)
		ctx, closed := s.context(), make(chan error, 1)
		go func() { closed <- c.later.Close(ctx) }()
		pass(20 * time.Second)
		wantText(t, c.earlier.Status().Problems, "keep one of its members until the sink has them")
		s.tell(c.earlier, entity.Telling("ann", payIn{0}))

		c.sinkIsUp.Store(true)
		must(t, <-closed)
		s.tell(c.earlier, pay())
		s.wantCents(c.earlier, 2)
		want(t, "the messages", c.taken.Load(), 1)
	})
}

func TestMemberThatCannotTakeOverSaysWhyAndSparesTheStore(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		c := goHalfBack(s)
		crash(c.later)
		pass(20 * time.Second)
		c.gets.Store(0)
		pass(10 * time.Second)
		if gets := c.gets.Load(); gets > 100 {
			t.Errorf("got %d gets in ten seconds, want at most 100", gets)
		}
		for range 10 {
			pass(700 * time.Millisecond)
			wantText(t, c.earlier.Status().Problems, "field Sender string is gone")
		}

		c.sinkIsUp.Store(true)
		must(t, s.open(s.member(0), c.second).Close(s.context()))
		s.tell(c.earlier, pay())
		s.wantCents(c.earlier, 2)
		want(t, "the messages", c.taken.Load(), 1)
		want(t, "the problems", len(c.earlier.Status().Problems), 0)
	})
}
