//go:build slow

package collections_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

type (
	bank    struct{ Account *Account }
	Account struct{ Lines []string }

	// bookAll is a command of the release without the collection.
	bookAll struct{ Lines []string }
	book    struct{ Line string }
)

var lines = entity.NewCollection[Account, entity.Seq, string]("lines")

func (c bookAll) Apply(_ *entity.Turn, a *Account) error {
	a.Lines = append(a.Lines, c.Lines...)
	return nil
}

// moveLines moves a slice of the state into a collection. The move is one turn, so a crash neither
// loses nor doubles a line.
//
//  1. Deploy a new version that keeps the field. Each command that uses the lines calls moveLines first.
//  2. Tell move to each account that still has lines in its field. A view lists them. Until that is
//     done, also tell it before you read an account's log.
//  3. Leave the empty field, or remove it with a migration once no account has lines in it.
func (a *Account) moveLines(t *entity.Turn) {
	for _, line := range a.Lines {
		entity.Append(t, lines, line)
	}
	a.Lines = nil
}

func (c book) Apply(t *entity.Turn, a *Account) error {
	a.moveLines(t)
	entity.Append(t, lines, c.Line)
	return nil
}

type move struct{}

func (move) Apply(t *entity.Turn, a *Account) error {
	a.moveLines(t)
	return nil
}

func TestSliceMovesIntoACollection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, dir := t.Context(), t.TempDir()
		var old []string
		for n := range 5000 {
			old = append(old, fmt.Sprint("line ", n))
		}
		in := open(t, dir, entity.NewApp[bank]("bank", entity.Applies[bookAll]()))
		must(t, entity.Tell(ctx, in, "busy", bookAll{old}))
		must(t, entity.Tell(ctx, in, "idle", bookAll{old}))
		must(t, in.Close(ctx))

		in = open(t, dir, entity.NewApp[bank]("bank",
			lines.Part(), entity.Applies[bookAll](), entity.Applies[book](), entity.Applies[move]()))
		must(t, entity.Tell(ctx, in, "busy", book{"new"}))
		for id, want := range map[string][]string{"idle": old, "busy": append(old, "new")} {
			must(t, entity.Tell(ctx, in, id, move{}))
			a, err := entity.Get[Account](ctx, in, id)
			must(t, err)
			soon, cancel := context.WithTimeout(ctx, time.Second)
			got, err := follow(soon, in, id, "")
			cancel()
			if !slices.Equal(got, want) || len(a.Lines) > 0 || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s has %d rows (%v) and %d lines, want %d rows in order", id, len(got), err, len(a.Lines), len(want))
			}
		}
	})
}

func follow(ctx context.Context, in *entity.Instance[bank], id, cursor string) (seen []string, _ error) {
	for row, err := range entity.Follow(ctx, in, lines, id, cursor) {
		switch {
		case errors.Is(err, entity.ErrGap):
			seen = nil // the oldest row comes next
		case err != nil:
			return seen, err
		default:
			seen = append(seen, row.Value)
		}
	}
	return seen, nil
}
