//go:build slow

package maps_test

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	kinds struct {
		Show *Show
		Desk *Desk
	}
	Show struct{}
	Desk struct{}

	// Seat is a row. Its salt is random, so a turn that was undone has made other rows than its repetition.
	Seat struct {
		Salt uint64
		Text string
	}
)

var seats = entity.NewCollection[Show, int, Seat]("seats")

func newApp() sheaf.App[string, entity.Event, entity.State[kinds]] {
	return entity.NewApp[kinds]("theatre", seats.Part(), entity.Answers[reseat](), entity.Answers[reseatBoth]())
}

// reseat changes some seats, and returns their salt.
type reseat struct {
	Set, Remove []int
	Text        int // bytes in each row
	Deletes     bool
	Fails       bool // after its changes
}

var errSoldOut = errors.New("sold out")

func (c reseat) Answer(t *entity.Turn, _ *Show) (salt uint64, _ error) {
	salt = rand.Uint64()
	for _, n := range c.Set {
		seats.Put(t, n, Seat{salt, strings.Repeat("x", c.Text)})
	}
	for _, n := range c.Remove {
		seats.Delete(t, n)
	}
	if c.Deletes {
		t.Delete()
	}
	if c.Fails {
		return 0, errSoldOut
	}
	return salt, nil
}

// reseatBoth changes two shows in a transaction, whose drafts last for a while.
type reseatBoth struct {
	Each  [2]reseat
	Fails bool // after its steps
}

var shows = [2]string{"matinee", "evening"}

func (reseatBoth) Atomic() {}

func (c reseatBoth) Answer(t *entity.Turn, _ *Desk) (salts [2]uint64, err error) {
	for i, id := range shows {
		if salts[i], err = entity.AskStep(t, id, c.Each[i]).Wait(); err != nil {
			return salts, err
		}
	}
	if c.Fails {
		return salts, errSoldOut
	}
	return salts, nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// pass lets virtual time go by, and all that was due in it happen.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// upTo returns the numbers below one.
func upTo(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}
