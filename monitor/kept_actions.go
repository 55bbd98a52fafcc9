package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/admin/keptwork"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
)

// These actions need no claim of their ids, since each is harmless to repeat: an order names one item, and a letter
// has an idempotency key of its own.

const (
	verbSend explain.Verb = "send"
	verbDrop explain.Verb = "drop"
)

const (
	mostAttempts   = 100
	rememberLetter = 30 * 24 * time.Hour // for a letter that was applied, and that a crash has left in the store
)

func offersFor(x *kept.Item, key string, hasEvent bool) (all []explain.Offer) {
	subject := cmp.Or(key, explain.Visible(x.Origin)) // only for the question to the operator
	action := func(v explain.Verb) explain.Action {
		return explain.Action{Verb: v, Key: subject, Target: x.ID.String(), Since: x.Since}
	}
	if x.Sort == kept.Letter && hasEvent {
		const effect = "The program gets the event again, after those that have come since. " +
			"If it is applied, the letter is dropped. Do not do this if sheaf send has applied it already."
		all = append(all, explain.Offer{Action: action(verbSend), Label: "Send again", Effect: effect})
	}
	effect := map[kept.Sort]string{
		kept.Event:  "The event is never applied. The later events of its key then run without it.",
		kept.Timer:  "The timer never runs.",
		kept.Letter: "The letter is removed, and its event is never applied.",
		kept.Count:  "The store forgets how many letters it has lost.",
	}[x.Sort]
	effect += " You cannot take this back."
	return append(all, explain.Offer{Action: action(verbDrop), Label: "Drop", Effect: effect})
}

// act serves a POST to the route kept.
func (k *keptWork) act(r *http.Request) (outcome, error) {
	x, err := k.admit(r)
	if err != nil {
		return outcome{}, err
	}
	selection, isID := keptwork.ParseID(x.Target)
	switch {
	case x.Verb != verbSend && x.Verb != verbDrop:
		return outcome{}, refuse(http.StatusBadRequest, "%q is no action on kept work: use send or drop", x.Verb)
	case !isID:
		return outcome{}, refuse(http.StatusBadRequest, "the Target must be the ID of an item")
	case x.Attempt < 0 || x.Attempt >= mostAttempts:
		return outcome{}, refuse(http.StatusBadRequest, "the Attempt must be from 0 to %d", mostAttempts-1)
	}
	return k.logged(x, zap.Skip(), func() (string, error) { return k.carryOut(r.Context(), x, selection) })
}

func (k *keptWork) carryOut(ctx context.Context, x *request, selection kept.Selection) (string, error) {
	var item *kept.Item
	_, err := k.read(ctx, selection, func(found *kept.Item) error {
		item = found
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("nothing was done: %w", err)
	}
	if item == nil || item.Since != x.Since {
		return "", refuse(http.StatusConflict, "nothing was done: item %s is no longer kept", x.Target)
	}
	if x.Verb == verbDrop {
		return "The request to drop it is stored.", k.drop(ctx, item)
	}

	if err := k.send(ctx, item, x.Attempt); err != nil {
		return "", err
	}
	if err := k.drop(ctx, item); err != nil {
		return "", fmt.Errorf("the event is applied, but its letter is still there, so drop that: %w", err)
	}
	return "The event is applied, and the request to drop its letter is stored.", nil
}

func (k *keptWork) drop(ctx context.Context, item *kept.Item) error {
	var found keptwork.Found
	found.Add(item)
	return k.amend(ctx, func(n, _ *ledger.Record) error {
		_, err := found.Drop(n, kept.Selection{ID: item.ID})
		return err
	})
}

// send applies the event of a letter at most once, whoever asks and however often.
//
// A key remembers a refusal too, so each attempt has its own id. They are made in order, and one only follows a
// refusal, which lasts. So all requests stop at the one attempt that has counted.
func (k *keptWork) send(ctx context.Context, item *kept.Item, last int) (err error) {
	if item.Sort != kept.Letter { // a waiting event is applied by itself
		return refuse(http.StatusConflict, "nothing was done: only a dead letter can be sent")
	}
	for attempt := range last + 1 {
		id := fmt.Sprintf("operator:%s/%d", keptwork.Mark(item), attempt)
		err = k.ask(ctx, sheaf.Once{ID: id, Keep: rememberLetter}, item)
		if sheaf.Refusal(err) == nil {
			break
		}
	}
	switch {
	case sheaf.Refusal(err) != nil:
		const text = "the letter stays, since attempt %d was refused, now or at an earlier click: %v. " +
			"Once the cause is fixed, confirm again for the next attempt"
		return refuse(http.StatusUnprocessableEntity, text, last+1, sheaf.Refusal(err))
	case errors.Is(err, sheaf.ErrMayCount):
		return fmt.Errorf("the letter stays, and you can safely send it again: %w", err)
	case err != nil:
		return refuse(http.StatusConflict, "the letter stays: %v", err)
	}
	return nil
}

// letterAsker gives a program the event of a letter, and returns when its turn is durable.
type letterAsker func(context.Context, sheaf.Once, *kept.Item) error

func askerOf[E any](in sheaf.Asked[E], hasEntities bool) letterAsker {
	return func(ctx context.Context, once sheaf.Once, x *kept.Item) error {
		e, err := eventOf[E](x, hasEntities)
		if err != nil {
			return fmt.Errorf("this release cannot read its event: %w", err)
		}
		_, err = sheaf.AskOnce[sheaf.Ignored](ctx, in, once, e)
		return err
	}
}

// eventOf refuses an event with a field that E has lost.
func eventOf[E any](x *kept.Item, hasEntities bool) (none E, _ error) {
	event, _ := keptwork.Content(x)
	if event == nil {
		return none, errors.New("the letter has none")
	}

	// The JSON of a command has just what a caller may give, and that of a message has all of it.
	if hasEntities || protovalue.Is[E]() {
		return protovalue.FromStrictJSON[E](event)
	}

	// That of another type may lack fields, such as one with the tag "-".
	var letter sheaf.DeadLetter[E]
	if err := codec.NewStrict[sheaf.DeadLetter[E]]().Decode([]byte(x.Value), &letter); err != nil {
		return none, err
	}
	return *letter.Event, nil
}
