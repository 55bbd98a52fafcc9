package entity

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// This file reads what earlier releases of Sheaf have stored. A state is converted when it is touched.

// upgradeState prepares a state that release v0.3.0 wrote for its conversion, which package work makes.
func upgradeState(key string, s anyState) {
	if s.Format == 0 && !s.Pending.IsZero() {
		work.Upgrade(s.Pending, key, senderOf(layout.Sent), (*uint64)(&s.LastTimer))
		s.Format = codec.NewestFormat
	}
}

// isUnnamedEntity reports whether a sender stands for any entity. Release v0.3.0 did not say which one
// has sent a command.
func isUnnamedEntity(sender string) bool { return sender == senderOf(layout.Sent) }

// offerOfUnknownCall lets an operator allow the call of a saga's retry; nil for any other fault.
func offerOfUnknownCall(fault error) *offer {
	if !errors.As(fault, new(steps.UnknownCallError)) {
		return nil
	}
	return &offer{fault, steps.AcceptsUnknownCalls, "The next run would make its calls under new ids"}
}

// unknownCalls are the flags that stay with such a retry, and go to the receivers of its steps.
const unknownCalls = pending.UnknownCalls | pending.UnknownVoids
