package entity_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	purchaseKinds struct{ Purchase *Purchase }
	// Purchase asks shops for their prices.
	Purchase struct{}

	firstPrice struct {
		Shops    []string
		Patience time.Duration
	}
	askPrice struct {
		entity.Returns[int]
		Shop string
	}
)

// fetchPrice stands for a request over HTTP. The shop "closed" never responds.
func fetchPrice(ctx context.Context, _ string, r askPrice) (cents int, _ error) {
	if r.Shop == "closed" {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	return 450, nil
}

func (c firstPrice) Answer(t *entity.Turn, _ *Purchase) (string, error) {
	var offers []entity.Step[int]
	for _, shop := range c.Shops {
		offers = append(offers, entity.CallStep(t, askPrice{Shop: shop}).Undo(nil).Within(c.Patience))
	}
	winner, cents, err := entity.First(offers...)
	switch {
	case errors.Is(err, entity.ErrTimeout):
		return "no price in time", nil
	case err != nil:
		return "", err
	}
	return fmt.Sprint(cents, " cents at the ", c.Shops[winner]), nil
}

// A command asks several shops, each with a time limit, and takes the first price.
func ExampleFirst() {
	ctx := context.Background()
	limits := entity.CallLimits{PerMember: new(4)} // each member of a cluster makes four calls at once
	app := entity.NewApp[purchaseKinds]("purchases", entity.Answers[firstPrice](), entity.Calls(fetchPrice, limits))
	in, err := sheaf.Open(ctx, sheaf.Config{}, app)
	if err != nil {
		log.Fatal(err)
	}

	fmt.Println(entity.Ask(ctx, in, "tea", firstPrice{[]string{"closed", "market"}, time.Minute}))
	fmt.Println(entity.Ask(ctx, in, "jam", firstPrice{[]string{"closed"}, 50 * time.Millisecond}))

	if err := in.Close(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// 450 cents at the market <nil>
	// no price in time <nil>
}
