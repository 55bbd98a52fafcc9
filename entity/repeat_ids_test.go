//go:build slow

package entity_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

type (
	subscribers []string

	// mailAll follows the advice of [entity.Repeat] for a list that may change.
	mailAll    struct{}
	planMails  struct{}
	mailOne    struct{}
	newsletter struct {
		entity.Returns[bool]
		To string
	}
)

func (planMails) Apply(t *entity.Turn, _ *Account) error {
	return entity.Repeat(t, "news", entity.Schedule{Cron: "1 0 * * *"}, mailAll{})
}

func (mailAll) Apply(t *entity.Turn, _ *Account) error {
	for _, id := range entity.Use[subscribers](t) {
		entity.Send(t, id, mailOne{})
	}
	return nil
}

func (mailOne) Apply(t *entity.Turn, _ *Account) error {
	entity.Call(t, newsletter{To: t.ID()})
	return nil
}

func TestCallOfEachRecipientKeepsItsIDWhenTheListHasChanged(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		var mu sync.Mutex
		recipients := map[string]string{} // by the id of the call
		post := func(_ context.Context, id string, n newsletter) (bool, error) {
			mu.Lock()
			defer mu.Unlock()
			recipients[id] += n.To + " "
			return true, nil
		}
		open := func(list ...string) {
			b.open(scriptApp(nil, entity.Provide(subscribers(list)), entity.Calls(post, entity.CallLimits{}),
				entity.Applies[planMails](), entity.Applies[mailAll](), entity.Applies[mailOne]()))
		}
		finish := func() {
			pass(2 * time.Minute)
			must(t, b.in.Close(t.Context()))
		}

		open("ann", "bob")
		b.do(entity.Telling("list", planMails{}))
		_, err := b.in.Pin(t.Context(), noon)
		must(t, err)
		finish()

		_, err = operator{b}.restore(noon, false)
		must(t, err)
		open("eve", "bob", "ann")
		finish()

		got := strings.Join(slices.Sorted(maps.Values(recipients)), "| ")
		want(t, "the recipients of each id", got, "ann ann | bob bob | eve ")
	})
}
