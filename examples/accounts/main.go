// Command accounts is the smallest program of entities: an account answers, refuses, and sets a timer.
//
//	go run ./accounts
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	kinds struct{ Account *Account }
	// Account is the state of one entity.
	Account struct{ Cents int }

	deposit  struct{ Cents int }
	transfer struct {
		To    string
		Cents int
	}
)

func (c deposit) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	return nil
}

func (c transfer) Answer(t *entity.Turn, a *Account) (int, error) {
	if c.Cents > a.Cents {
		return 0, errors.New("not enough money")
	}
	a.Cents -= c.Cents
	entity.SendAfter(t, time.Second, c.To, deposit{c.Cents})
	return a.Cents, nil
}

func main() {
	dir, err := os.MkdirTemp("", "accounts") // a real service keeps its folder
	must(err)
	defer func() { _ = os.RemoveAll(dir) }()
	state := backend.Disk(dir)

	ctx := context.Background()
	bank := entity.NewApp[kinds]("bank", entity.Applies[deposit](), entity.Answers[transfer]())
	bank.Reversible = true // so a release that only adds can be taken back
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, bank)
	must(err)

	must(entity.Tell(ctx, in, "ann", deposit{500}))
	left, err := entity.Ask(ctx, in, "ann", transfer{"bob", 200})
	must(err)
	bob, err := entity.Await(ctx, in, "bob", func(a *Account) bool { return a.Cents > 0 })
	must(err)
	fmt.Println("ann has", left, "and bob", bob.Cents)

	_, err = entity.Ask(ctx, in, "ann", transfer{"bob", 900})
	fmt.Println(err)
	must(in.Close(ctx))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
