//go:build slow

package early_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// lastRound is the process that finishes all work, and prints the store.
const lastRound = -1

func TestMain(m *testing.M) {
	if len(os.Args) != 4 || os.Args[1] != "shop" {
		os.Exit(m.Run())
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	runShop(ctx, os.Args[2], must(strconv.Atoi(os.Args[3])))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func report(x sighting) { must(0, json.NewEncoder(os.Stdout).Encode(x)) }

// witness passes sightings to the outside.
type witness func(sighting)

func (tell witness) unless(holds bool, fault string) {
	if !holds {
		tell(sighting{Kind: wrong, Text: fault})
	}
}

// runShop works until it is killed. The settings vary with the round.
func runShop(ctx context.Context, dir string, round int) {
	state := backend.Local(dir)
	state.VnodeCapacity = 32
	state.Journal = round%7 < 3
	state.FastReplies = round%7 >= 2 && round%7 != 6
	app := newShop(report)
	if round%10 == 9 {
		app.TurnTimeout = 500 * time.Millisecond
		hang.Store(true)
	}
	epoch := []time.Duration{time.Second, 50 * time.Millisecond, 5 * time.Millisecond}[(round+1)%3]
	in := must(sheaf.Open(ctx, sheaf.Config{State: state, Epoch: epoch}, app))
	if round == lastRound {
		awaitQuiet(ctx, in)
		reportStore(ctx, in, report)
		must(0, in.Close(ctx))
		return
	}

	for caller := range 9 {
		go func() {
			for n := 0; ; n++ {
				work(ctx, in, caller%3, fmt.Sprint(round, "-", caller, "-", n), round%2 == 0)
			}
		}()
	}
	for ; ctx.Err() == nil; <-time.After(10 * time.Millisecond) {
		audit(ctx, in, report)
	}
}

func work(ctx context.Context, in *entity.Instance[kinds], job int, id string, books bool) {
	switch job {
	case 0:
		order := place{SoldOut: draw()%5 == 0}
		if draw()%20 == 0 {
			order.After = time.Millisecond
		}
		must(0, entity.Tell(ctx, in, id, order))
		o := must(entity.Await(ctx, in, id, hasEnded))
		report(sighting{Kind: awaited, Key: entity.Key[Order](id), Value: o.Receipt})
	case 1:
		must(0, entity.Tell(ctx, in, id, saga.Start[Trip]{}))
		trip := must(saga.Result[Trip](ctx, in, id))
		report(sighting{Kind: awaited, Key: entity.Key[Trip](id), Value: trip.Drawn[2]})
	default:
		from := draw() % peers
		must(0, entity.Tell(ctx, in, fmt.Sprint(from), pay{from, draw() % peers, books && draw()%8 == 0}))
		report(sighting{Kind: paid})
	}
}

// audit checks that the newest epoch has each transfer in one place: at its receiver, or in flight.
func audit(ctx context.Context, in *entity.Instance[kinds], tell witness) {
	epoch := in.Status().Epoch
	inFlight, err := in.SentAt(ctx, epoch)
	var all [peers]Peer
	missing := 0
	scan := in.At(ctx, epoch)
	for key, s := range scan.All() {
		if s.Of.Peer != nil {
			all[must(strconv.Atoi(entity.ID(key)))] = *s.Of.Peer
			missing -= s.Pending.Len() // they wait after one that has hung
		}
	}
	if err != nil || scan.Err() != nil {
		return // it was collected meanwhile
	}
	for _, e := range inFlight {
		if e.Key() == entity.Key[Peer](entity.ID(e.Key())) {
			missing--
		}
	}
	tell.unless(missing+unreceived(all, tell) == 0, "an epoch has a transfer twice or not at all")
	tell(sighting{Kind: audited})
}

// unreceived counts the transfers that only their senders have.
func unreceived(all [peers]Peer, tell witness) (n int) {
	for to := range all {
		tell.unless(all[to].Disorder == 0, "transfers are repeated or out of order")
	}
	for to := range all {
		for from := range all {
			open := all[from].Sent[to] - all[to].Got[from]
			tell.unless(open >= 0, "an epoch has a receiver's turn without the sender's")
			n += open
		}
	}
	return n
}

// awaitQuiet returns when two looks in a row have found no work left.
func awaitQuiet(ctx context.Context, in *entity.Instance[kinds]) {
	for quiet := 0; quiet < 2; quiet++ {
		<-time.After(100 * time.Millisecond)
		must(0, in.Settle(ctx))
		for _, s := range in.Scan(ctx).All() {
			if t := s.Of.Trip; t == nil && s.Pending.Len() > 0 || t != nil && !t.Saga.Ended() {
				quiet = -1
			}
		}
	}
}

func reportStore(ctx context.Context, in *entity.Instance[kinds], tell witness) {
	var all [peers]Peer
	taken := 0
	for key, s := range in.Scan(ctx).All() {
		switch k := s.Of; {
		case k.Peer != nil:
			all[must(strconv.Atoi(entity.ID(key)))] = *k.Peer
		case k.Stock != nil:
			taken += k.Stock.Taken
		case k.Trip != nil:
			taken--
			drawn := k.Trip.Drawn
			tell(sighting{Kind: stored, Key: key, Value: drawn[2], Requests: []int{0, drawn[0], drawn[1]}})
		default:
			taken -= k.Order.Replies
			tell.unless(k.Order.Replies+k.Order.Refusals == 1, "an order has several replies or none")
			tell(sighting{Kind: stored, Key: key, Value: k.Order.Receipt, Requests: []int{k.Order.Drawn}})
		}
	}
	tell.unless(unreceived(all, tell) == 0, "transfers are lost")
	tell.unless(taken == 0, "the stock does not add up")
}
