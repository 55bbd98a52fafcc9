package relied

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var notes = entity.NewCollection[Account, entity.Seq, string]("notes")

type write struct {
	Rows int
	Text string
}

func (c write) Apply(t *entity.Turn, _ *Account) error {
	for range c.Rows {
		entity.Append(t, notes, c.Text)
	}
	return nil
}

// A program has found out how many of its rows fit, and trims its log just below that.
func TestAsManyRowsFitIntoAnEntity(t *testing.T) {
	slowtest.Mark(t, "it fills an entity")
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp(notes.Part(), entity.Applies[write]()))
		batch := write{Rows: 10_000, Text: strings.Repeat("x", 130)}
		rows := 0
		for {
			err := entity.Tell(t.Context(), in, "ann", batch)
			if errors.Is(err, sheaf.ErrTooLarge) {
				break
			}
			must(t, err)
			rows += batch.Rows
		}
		wantAtMost(t, "the rows that only v0.7.0 takes", 1_820_000-rows, 0)
	})
}

type statement struct{}

func (statement) Answer(_ *entity.Turn, a *Account) (string, error) {
	a.Cents++
	return strings.Repeat("x", 60_000), nil
}

// The program has sized its memory by that limit, and its clients retry.
func TestOneKeyGetsNoMoreThanItsRoomForRepliesAndKeepsThem(t *testing.T) {
	slowtest.Mark(t, "it fills a vnode")
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp(entity.Answers[statement]()))
		ask := func(n int) error {
			once := sheaf.Once{ID: fmt.Sprint(n), Keep: time.Hour}
			_, err := entity.AskOnce(within(t, 5*time.Second), in, once, "ann", statement{})
			return err
		}
		stored := 0
		for stored < 2000 && ask(stored) == nil {
			stored++
		}
		wantAtMost(t, "the MiB of replies", stored*60_000>>20, 64)
		must(t, ask(0))
		want(t, "the turns", balance(t, in, "ann"), stored)
	})
}
