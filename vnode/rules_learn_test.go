package vnode_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/vnode"
)

// rulesOfTwoSources returns the rules of a new activation, and a copy of its view.
func rulesOfTwoSources() (*vnode.Rules, vnode.View) {
	self := vnode.Member{Instance: "a"}
	view := vnode.View{
		Seq:        1,
		Term:       1,
		Sources:    []string{"s", "t"},
		Readers:    []vnode.Sender{7, 8},
		Tips:       make([]vnode.SliceID, 1),
		Assignment: vnode.Assignment{Version: 1, Members: []vnode.Member{self}, Owners: make([]int, 1)},
		Lanes: &lane.Table{
			Version: 1, Sources: []lane.Source{{Name: "s", Reader: 7}, {Name: "t", Reader: 8}}, Dealers: []uint64{7, 8},
		},
	}
	return vnode.NewRules(self, 0, vnode.Activation{N: 1}, new(view), vnode.SliceID{}, nil), view
}

func TestRecordThatEndsAnAttemptFreesTheBatchesAfterItsBarrier(t *testing.T) {
	rules, view := rulesOfTwoSources()
	attempt := vnode.Attempt{Term: 1, Number: 1, Version: 1}
	rules.Deliver(&vnode.Header{Sender: 7, Lane: &lane.Load{Barrier: true}, Version: 1, To: 1, Barrier: attempt})
	next := &vnode.Header{Sender: 7, Lane: new(lane.Load), Version: 1, From: 1, To: 2}
	if step := rules.Deliver(next); !step.Hold {
		t.Fatalf("a batch after one of two barriers: got %+v, want it held", step)
	}

	view.Seq, view.Epoch = 2, 1
	if step := rules.Learn(&view); !step.Release {
		t.Fatalf("the record that ends the attempt: got %+v, want a release", step)
	}
	if step := rules.Deliver(next); !step.Apply {
		t.Errorf("the released batch: got %+v, want it applied", step)
	}
}

func TestBatchWaitsForTheRecordThatOpensItsProducer(t *testing.T) {
	rules, view := rulesOfTwoSources()
	first := &vnode.Header{Origin: "p", Generation: 2, To: 1}
	if step := rules.Deliver(first); !step.Hold {
		t.Fatalf("a batch of generation 2 under record 1: got %+v, want it held", step)
	}

	view.Seq, view.Generations = 2, map[string]uint64{"p": 2}
	if step := rules.Learn(&view); !step.Release {
		t.Fatalf("record 2: got %+v, want a release", step)
	}
	if step := rules.Deliver(first); !step.Apply {
		t.Errorf("the released batch: got %+v, want it applied", step)
	}
}
