package entity

import (
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// This file reads what earlier releases of Sheaf have stored. A state is converted when it is touched.

// upgrade brings a state that release v0.3.0 wrote to the present format.
func (v *visit) upgrade() {
	if v.state.Format == 0 && v.items.Len() > 0 {
		v.items.Upgrade(senderOf(layout.Sent), (*uint64)(&v.state.LastTimer))
		v.state.Format = codec.NewestFormat
	}
}

// isUnnamedEntity reports whether a sender stands for any entity. Release v0.3.0 did not say which one
// has sent a command.
func isUnnamedEntity(sender string) bool { return sender == senderOf(layout.Sent) }
