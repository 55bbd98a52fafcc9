package main

import (
	"context"
	"errors"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/entity"
)

// pay books an amount once, however often it has to ask.
func pay(ctx context.Context, bank *bridge.Client[entity.Event], id string, cents int) (int, error) {
	for {
		try, cancel := context.WithTimeout(ctx, 3*time.Second)
		balance, err := entity.AskOnce(try, bank, sheaf.Once{ID: id}, "ann", book{cents})
		cancel()
		if !errors.Is(err, sheaf.ErrMayCount) || ctx.Err() != nil {
			return balance, err
		}
		<-time.After(time.Second)
	}
}

// watcher follows the balance of an account.
type watcher struct {
	bank        *actor.PID
	balance     func(cents int)
	interrupted func(why error)
}

func (w *watcher) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		bridge.Subscribe[entity.State[kinds]](c, w.bank, entity.Key[Account]("ann"))
	case bridge.State[string, entity.State[kinds]]:
		if account := m.Value.Of.Account; account != nil {
			w.balance(account.Cents)
		}
	case bridge.Interrupted[string]:
		w.interrupted(m.Err)
	}
}

// archive takes each receipt once. To survive a crash of its own node, it would store its position with them.
type archive struct {
	at   sheaf.MessagePosition
	keep func(receipt)
}

func (a *archive) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case sheaf.Messages[receipt]:
		if m.After == a.at {
			for _, r := range m.All {
				a.keep(r.Value)
			}
			a.at = m.Last()
		}
		c.Respond(a.at)
	case bridge.Resume:
		c.Respond(a.at)
	}
}
