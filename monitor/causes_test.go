//go:build slow

package monitor_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/findings"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// Package findings relates warnings by their texts, so this takes them from a real cluster.
func TestCallAndTheCommandThatWaitsForItAreOneCause(t *testing.T) {
	t.Run("with states", func(t *testing.T) { wantOneCause(t, forAnn()) })
	t.Run("masked", func(t *testing.T) { wantOneCause(t, monitor.Options{}) })
}

func wantOneCause(t *testing.T, options monitor.Options) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		o := &office{T: t, options: options}
		o.member = sheaftest.NewCluster(t, o.app(lending()...), 3).Member
		o.lend(entity.Telling("d", borrow{}), entity.Telling("d", charge{1}))
		<-time.After(70 * time.Second)

		all := read[struct{ Findings []findings.Finding }](o, "overview").Findings
		if len(all) != 2 {
			t.Fatalf("got %+v, want a call and a command", all)
		}
		call, command := all[0], all[1]
		o.want(call.Listed, `^call Account.wire$`)
		o.want(command.Listed, `^holding$`)
		o.want(command.Advice, `continues by itself`)
		o.want(command.Detail, map[bool]string{true: `1 command has been queued for 1m`, false: `^\[hidden`}[options.States])
		if call.Cause != command.Cause {
			t.Errorf("got two causes: %+v", all)
		}
	})
}

func TestEachButtonSaysSomethingElse(t *testing.T) {
	inBank(t, func(o *office) {
		o.lend(entity.Telling("e", doze{time.Second}))
		labels := map[string]string{} // by hint
		for _, key := range []string{"Account/b", "Account/c", "Account/e"} {
			hold := o.entity(key).Hold
			for _, x := range slices.Concat([]explain.Item{*hold.Holder}, hold.Steps, hold.Queue) {
				for _, offer := range x.Offers {
					if other := labels[offer.Hint]; offer.Hint == "" || other != "" && other != offer.Label {
						t.Errorf("%s of %s has the hint %q, as has %q", offer.Label, x.Type, offer.Hint, other)
					}
					labels[offer.Hint] = offer.Label
				}
			}
		}
		o.want(labels, `later ones:Abort .*begin others:Interrupt .*no step is undone:Fail`)
	})
}
