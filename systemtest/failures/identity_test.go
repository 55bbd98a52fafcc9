//go:build slow

package failures_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/sheaftest"
)

var (
	errDeclined = errors.New("declined")
	errExpired  = errors.New("the card has expired")
)

// reasons cannot be compared, so errors.Is panics for a target that wraps it.
type reasons []string

func (r reasons) Error() string { return fmt.Sprint([]string(r)) }

func TestUnlistedErrorIsFoundThroughEntitiesMembersAndReceipts(t *testing.T) {
	onEachMember(t, func(t *testing.T, limits entity.CallLimits) {
		why := entity.Final(errors.Join(fmt.Errorf("bank: %w", errDeclined), errExpired, entity.Final(reasons{"limit"})))
		c := sheaftest.NewCluster(t, shop(limits, failing(why)), 3)
		for i, in := range membersOf(c) {
			for how, err := range map[string]error{
				"asked":    entity.Tell(t.Context(), in, "a", relay{Hops: 10 * i}),
				"with key": entity.TellOnce(t.Context(), in, sheaf.Once{ID: "key"}, "a", relay{Hops: 2}),
			} {
				if !errors.Is(err, errDeclined) || !errors.Is(err, errExpired) || errors.Is(err, errors.ErrUnsupported) {
					t.Errorf("member %d, %s: errors.Is is wrong about %q", i, how, err)
				}
				if sheaf.Refusal(err) != nil {
					t.Errorf("member %d, %s: a client may see %q, although the app does not list it", i, how, err)
				}
			}
		}
	})
}

func TestErrorOfOneWaitStaysInItsEntityUnlessListed(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		a := shop(entity.CallLimits{GiveUpAfter: time.Second}, failing(errDeclined))
		c := sheaftest.NewCluster(t, a, 3)
		for i, in := range membersOf(c) {
			if err := entity.Tell(t.Context(), in, "a", relay{}); !errors.Is(err, entity.ErrGaveUp) {
				t.Errorf("member %d: the caller of the entity that has waited gets %q", i, err)
			}
			err := entity.Tell(t.Context(), in, "a", relay{Hops: 1})
			if errors.Is(err, entity.ErrGaveUp) || !errors.Is(err, errDeclined) {
				t.Errorf("member %d: errors.Is is wrong about %q", i, err)
			}
		}
	})
	for _, own := range []error{
		entity.ErrGaveUp, entity.ErrNotFound, entity.ErrBusy, context.Canceled, context.DeadlineExceeded,
		sheaf.ErrMayCount, sheaf.ErrClosed, sheaf.ErrFenced, sheaf.ErrNoAnswer, sheaf.ErrAnswerType,
		sheaf.ErrAnswerLost, sheaf.ErrTurnTimeout, sheaf.ErrMultiplied, pending.ErrCutShort,
	} {
		err := fmt.Errorf("wait: %w", own)
		listed := pending.Portable(err, []error{own})
		if pending.Portable(err, nil).Is(own) || !listed.Is(own) || pending.Portable(listed, nil).Is(own) {
			t.Errorf("%q must travel only if it is listed", own)
		}
	}
}

// unmarked hides the marks of an error, as the library's own wrappers do.
type unmarked struct{ err error }

func (e unmarked) Error() string      { return e.err.Error() }
func (e unmarked) As(target any) bool { return errors.As(e.err, target) }
func (e unmarked) Is(target error) bool {
	isMark := target == errkind.ErrFault || target == errkind.ErrHiddenRefusal || target == errkind.ErrInDoubt
	return !isMark && errors.Is(e.err, target)
}

func TestCopiedKindsBringNoMarkBack(t *testing.T) {
	stored := pending.Portable(errkind.MarkInDoubt(errkind.MarkHiddenRefusal(errkind.MarkFault(errDeclined))), nil)
	got := pending.Portable(unmarked{stored}, nil)
	if !got.Is(errDeclined) || len(got.Kinds) != 1 {
		t.Errorf("got the kinds %x, want only that of the program's error", got.Kinds)
	}
}
