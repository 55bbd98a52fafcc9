package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file lets a process without cluster settings ask whether the cluster of its store lives.
//
// It calls the roll, as an outsider does: see protocol/roll_call.go. The network cannot tell. Such a process has no
// certificate, and perhaps no route to the members, and another server may have the address of a dead one.

// noAddress is the address of that process in its call. Without any, the record would be a tool's.
const noAddress = "none"

const (
	// answerWithin gives an idle coordinator two looks at the ledger.
	answerWithin = 2 * lookForRecords
	// listenEvery is the pause between two looks for the answer.
	listenEvery = 500 * time.Millisecond
)

// Lives follows a record of a cluster, and reports whether a coordinator with an address writes another. It may add
// a record itself, which changes nothing.
func Lives(ctx context.Context, l *ledger.Ledger, found *ledger.Record, instance string) (bool, error) {
	call, err := callAfter(ctx, l, found, instance)
	if err != nil {
		return false, err
	}

	// The looks are counted, so a slow store makes the wait longer.
	for range answerWithin / listenEvery {
		if err := backoff.Pause(ctx, listenEvery); err != nil {
			return false, err
		}
		newest, err := l.Newest(ctx, call)
		if err != nil {
			return false, err
		}
		if newest.Seq > call.Seq {
			return newest.Coordinator.Address != "", nil // the lease decides between two processes that run alone
		}
	}
	return false, nil
}

// callAfter calls the roll if that is needed, and returns the record that an answer must follow.
func callAfter(ctx context.Context, l *ledger.Ledger, found *ledger.Record, instance string) (*ledger.Record, error) {
	self := vnode.Member{Instance: instance, Incarnation: uuid.New(), Address: noAddress}
	call, err := l.Amend(ctx, self, found, func(_, newest *ledger.Record) error {
		if !(protocol.RollCall{After: found}).Fits(newest) {
			return errNeedless
		}
		return nil
	})
	if errors.Is(err, errNeedless) { // the answer is there, or is owed to an earlier call
		return found, nil
	}
	return call, err
}
