//go:build slow

package kept_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	kinds   struct{ Account *Account }
	Account struct{ Cents int }
	release struct{ hasBug bool }

	credit struct {
		Cents int
		Note  string
	}
	junk struct{ Note string }
)

func (c credit) Apply(t *entity.Turn, a *Account) error {
	if c.Cents < 0 {
		return errRefund
	}
	if entity.Use[release](t).hasBug {
		panic("the bug")
	}
	a.Cents += c.Cents
	return nil
}

func (junk) Apply(*entity.Turn, *Account) error { return errRefund }

func (s *site) openBank(hasBug bool) (*entity.Instance[kinds], *sheaf.Producer[string, entity.Event]) {
	s.t.Helper()
	bank := entity.NewApp[kinds]("bank",
		entity.Applies[credit](), entity.Applies[junk](), entity.Provide(release{hasBug}))
	in, err := sheaf.Open(s.hooks(), s.config(), bank)
	s.must(err)
	s.t.Cleanup(func() { _ = in.Close(s.t.Context()) })
	p, err := in.Producer(s.within(), "web")
	s.must(err)
	return in, p
}

func TestInputsStopWhenTooManyCommandsWait(t *testing.T) {
	bubble(t, func(s *site) {
		s.room = 100 << 10
		in, p := s.openBank(true)
		sent := 0
		for ; sent < 1000; sent++ {
			_, err := p.Send(s.within(), entity.Telling(fmt.Sprint(sent%3), credit{1, strings.Repeat("x", 1000)}))
			if errors.Is(err, sheaf.ErrTooLarge) {
				break
			}
			s.must(err)
			<-time.After(10 * time.Millisecond)
		}
		if sent < 50 || sent > 150 {
			s.t.Errorf("the producer has taken %d commands, want about 100 KiB of them", sent)
		}
		s.wantRejected(in.Close(s.within()), "waits for a fix")

		in, p = s.openBank(false)
		_, err := p.Send(s.within(), entity.Telling("0", credit{Cents: 1}))
		s.must(err)
		<-time.After(time.Minute)
		cents := 0
		for _, state := range in.Scan(s.within()).All() {
			cents += state.Of.Account.Cents
		}
		want(s.t, "the cents", cents, sent+1)
		want(s.t, "the bytes that wait", in.Status().Kept.Bytes, 0)
	})
}

// It runs in real time: in a bubble, the epochs would pass while Close waits for the dispatcher.
func TestJobWithTheFixFinishesALongLine(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const credits = 50_000 // more than the last epochs of a close run
	in, p := s.openBank(true)
	_, err := p.SendBatch(s.within(), slices.Repeat([]entity.Event{entity.Telling("ann", credit{Cents: 1})}, credits))
	s.must(err)
	s.wantRejected(in.Close(s.within()))
	in, _ = s.openBank(false)
	s.must(in.Close(s.within()))

	in, _ = s.openBank(true)
	account, err := entity.Get[Account](s.within(), in, "ann")
	s.must(err)
	want(s.t, "the cents", account.Cents, credits)
}

func TestJunkCrowdsOutNoRefusedCredit(t *testing.T) {
	bubble(t, func(s *site) {
		in, p := s.openBank(false)
		for range 100 {
			_, err := p.Send(s.within(), entity.Telling("ann", junk{strings.Repeat("x", 10_000)}))
			s.must(err)
		}
		s.wantRejected(p.Flush(s.within()))
		before := in.Status().Kept
		if before.Counted == 0 {
			s.t.Errorf("got %+v, want junk that is only counted", before)
		}
		_, err := p.Send(s.within(), entity.Telling("ann", credit{Cents: -1}))
		s.must(err)
		s.wantRejected(p.Flush(s.within()))
		want(s.t, "letters", in.Status().Kept.Letters, before.Letters+1)
		<-time.After(time.Minute)
		s.wantText(fmt.Sprint(in.Status().Problems), "the command Account.credit")
	})
}
