//go:build slow

package presences_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// knock tells the room that a client has named. It is a visit, and a command that does the same.
type (
	knock        struct{ Room string }
	knockCommand knock
)

func (k knock) Join(t *entity.Turn, _ *Room) error {
	entity.Send(t, strings.Repeat(k.Room, 3), nap{}) // a visit is smaller than the longest id
	return nil
}

func (knock) Leave(*entity.Turn, *Room) {}

func (k knockCommand) Apply(t *entity.Turn, r *Room) error { return knock(k).Join(t, r) }

// A client has chosen the value, so no fix of the program could help it.
func TestJoinWithAValueOverItsLimitIsRefusedAsACommandIs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in := sheaftest.NewCluster(t, newApp(entity.Joins[knock](), entity.Applies[knockCommand]()), 1).Member(0)
		long := strings.Repeat("x", 2000)
		told := entity.Tell(t.Context(), in, "r", knockCommand{long})
		_, joined := entity.Join(t.Context(), in, "r", "", knock{long})

		for name, err := range map[string]error{"command": told, "join": joined} {
			if sheaf.Refusal(err) == nil {
				t.Errorf("the %s got %.300v, want a refusal", name, err)
			}
		}
		<-time.After(grace)
		if problems := in.Status().Problems; len(problems) > 0 {
			t.Errorf("a client's mistake has become the problems %.300v", problems)
		}
	})
}
