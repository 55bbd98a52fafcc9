// Command bank moves money between accounts. A transfer is credited only if its debit was accepted, and refunded if the other account is closed.
// At every epoch, the balances and the money on its way add up to what was deposited.
//
//	go run ./bank
package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/sheaf-go/sheaf"
)

type order struct {
	Do             string // "deposit", "transfer" or "close"; between accounts also "credit" and "refund"
	Account, Other int
	Cents          int
}

type account struct {
	Cents  int
	Closed bool
}

var errRefused = errors.New("the account is closed, or its balance is too low")

func book(t *sheaf.Turn, a *account, o order) error {
	switch {
	case o.Do == "close":
		a.Closed = true
	case o.Do == "transfer" && (a.Closed || o.Cents <= 0 || o.Cents > a.Cents):
		return errRefused
	case o.Do == "transfer":
		a.Cents -= o.Cents
		sheaf.Send(t, order{"credit", o.Other, o.Account, o.Cents})
	case o.Do == "credit" && a.Closed:
		sheaf.Send(t, order{"refund", o.Other, o.Account, o.Cents})
	default:
		a.Cents += o.Cents
	}
	return nil
}

func bank(refused func(sheaf.Rejected[order])) sheaf.App[int, order, account] {
	return sheaf.App[int, order, account]{Name: "bank", KeyOf: func(o order) int { return o.Account }, Update: book, Sends: true, DeadLetter: refused}
}

func main() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, bank(func(r sheaf.Rejected[order]) { fmt.Printf("%v: %v\n", r.Event, r.Err) }))
	must(err)
	sender, err := in.Producer(ctx, "desk")
	must(err)
	_, err = sender.SendBatch(ctx, []order{
		{"deposit", 1, 0, 500},
		{"close", 3, 0, 0},
		{"transfer", 1, 2, 200},
		{"transfer", 1, 3, 100},
		{"transfer", 2, 1, 900},
	})
	must(err)
	must(in.Settle(ctx)) // no money is on its way any more
	accounts := in.Scan(ctx)
	for number, a := range accounts.All() {
		fmt.Printf("account %d: %+v\n", number, a)
	}
	must(errors.Join(accounts.Err(), in.Close(ctx)))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
