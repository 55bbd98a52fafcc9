//go:build slow

package entity_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

func TestGiveUpAfterCountsAnewFromAResume(t *testing.T) {
	for name, crashes := range map[string]bool{"running": false, "after a crash": true} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				o, app := operator{b}, (&hosts{behave: down}).app(entity.CallLimits{GiveUpAfter: time.Minute})
				b.open(app)
				b.deliverAll(5, deliver{})
				o.pause(steer.AllTypes)
				pass(5 * time.Minute)
				o.resume(steer.AllTypes)
				want(t, "the time is stored", o.store().Newest.Steering.ResumedAt("Account.hook") > 0, true)
				pass(20 * time.Second)
				if crashes {
					b.crash()
					b.open(app)
				}
				pass(30 * time.Second)
				want(t, "the outcomes before the time", b.outcomes(), 0)
				pass(20 * time.Second)
				want(t, "the outcomes", b.outcomes(), 5)
			})
		})
	}
}

func TestEachCallGetsATryAfterAnOutage(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		limits := entity.CallLimits{Rate: 10, GiveUpAfter: time.Minute}
		b.open((&hosts{behave: down}).app(limits))
		b.deliverAll(100, deliver{})
		b.crash()
		pass(time.Hour)
		s := &hosts{behave: down}
		b.open(s.app(limits))
		pass(15 * time.Second)
		want(t, "tries and outcomes", fmt.Sprint(len(s.all()), b.outcomes()), "100 100")
	})
}

func TestDeadlinesCountFromTheFirstStartAfterGoingBack(t *testing.T) {
	ways := map[string]func(operator, string, bool) (lifecycle.Outcome, error){
		"restore": operator.restore, "rollback": operator.rollBack,
	}
	for name, goBack := range ways {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				operator{b}.stopAtNoon()
				_, err := goBack(operator{b}, noon, false)
				must(t, err)
				pass(time.Hour)
				b.open((&hosts{behave: down}).app(entity.CallLimits{GiveUpAfter: time.Minute}))
				pass(50 * time.Second)
				want(t, "the outcomes before the time", b.outcomes(), 0)
				pass(20 * time.Second)
				want(t, "the outcomes", b.outcomes(), 3)
			})
		})
	}
}

// Each release has a disk of its own, and restores the backup of the one before.
func TestGiveUpAfterOutlastsDeploysThatRestore(t *testing.T) {
	for closes, outcomes := range map[bool]int{true: 1, false: 0} {
		t.Run(fmt.Sprint(closes), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				failing := &service{behave: func(context.Context, string, int) (string, error) { return "", errDown }}
				app := bank(failing, entity.CallLimits{GiveUpAfter: time.Minute})
				deploy := func() {
					state := backend.Local(t.TempDir())
					state.VnodeCapacity = 1
					state.Backup = "s3://bucket/bank"
					state.RestoreIfEmpty = true
					unseen, _ := observer.New(zap.WarnLevel) // without a log, a restore is printed
					cfg := sheaf.Config{State: state, Log: zap.New(unseen)}
					var err error
					b.in, err = sheaf.Open(storehook.WithBackup(t.Context(), b.objects), cfg, app)
					must(t, err)
				}

				deploy()
				must(t, entity.Tell(t.Context(), b.in, "a", Wire{Memos: []string{"rent"}}))
				for range 3 {
					pass(40 * time.Second)
					closing, cancel := context.WithCancel(t.Context())
					if !closes {
						cancel() // as in a crash, after which the restore may lack replies
					}
					want(t, "Close succeeds", b.in.Close(closing) == nil, closes)
					cancel()
					deploy()
				}
				want(t, "the outcomes", len(b.account("a").Results), outcomes)
				must(t, b.in.Close(t.Context()))
			})
		})
	}
}
