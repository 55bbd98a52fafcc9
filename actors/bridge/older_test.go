//go:build slow

package bridge_test

import (
	"strings"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

// wantRefusedAsOld checks that a producer has had no demand, and knows why.
func (s *source) wantRefusedAsOld(t *testing.T, who string) {
	t.Helper()
	refusal := s.refusal.Load()
	if refusal == nil || !strings.Contains(refusal.Err.Error(), who+" runs release v0.5.0") {
		t.Errorf("got the refusal %v, want that it names the release", refusal)
	}
	if got := s.demanded.Load(); got != 0 {
		t.Errorf("number %d was demanded, want none", got)
	}
}

func TestProducerOfV050IsRefused(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		link := withoutFields(r, r.inlet(), []string{"Answers", "System", "Started", "Late"})
		s := supply(t, r.system, link, 10, nil)
		<-time.After(time.Minute)
		s.wantRefusedAsOld(t, `"`)
		r.awaitProblem("upgrade its program")
	})
}

func TestInletOfV050IsRefused(t *testing.T) {
	type demanding struct {
		Ranges []struct{ From, To uint64 }
		Sealed uint64
	}
	type reply struct{ Demand demanding }
	data, err := sheaf.CBOR[reply]().Append(nil, &reply{demanding{Ranges: []struct{ From, To uint64 }{{1, 10}}}})
	wantError(t, "encode", err, nil)

	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		inlet := r.spawn(func(c actor.Context) {
			if _, isFrame := c.Message().(*anypb.Any); isFrame && c.Sender() != nil {
				c.Respond(&anypb.Any{TypeUrl: "sheaf/bridge.reply", Value: data})
			}
		})
		s := supply(t, r.system, inlet, 10, nil)
		<-time.After(time.Minute)
		s.wantRefusedAsOld(t, "the inlet")
	})
}
