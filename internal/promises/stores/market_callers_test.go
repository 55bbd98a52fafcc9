//go:build slow

package stores_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// This file has what the market remembers of its callers: their presences, and their idempotency keys.

// join takes the name of a guest as its secret too.
func (m trader) join(id, name string) *entity.Presence {
	presence, err := entity.Join(m.t.Context(), m.in, id, name, attendee{name})
	must(m.t, err)
	return presence
}

// seatGuests leaves two presences that are connected, and one whose method Leave waits for a holder.
func (m trader) seatGuests() {
	m.join("lobby", "ann")
	m.join("lobby", "bob")

	connected, disconnect := context.WithCancel(m.t.Context())
	defer disconnect()
	_, err := entity.Join(connected, m.in, "held for key", "cy", attendee{"cy"})
	must(m.t, err)
	m.begin([]errand{holding("key")})
}

// resumeGuest runs no method. The other guest of the lobby does not come back, and so leaves after the grace.
func (m trader) resumeGuest() *entity.Presence { return m.join("lobby", "bob") }

// lendBriefly has a key that would expire before the restart, if it aged during an outage.
func (m trader) lendBriefly() error {
	once := sheaf.Once{ID: "brief", Keep: 2 * time.Minute}
	return entity.TellOnce(m.t.Context(), m.in, once, "forgetful", lend{})
}

// lendAs has a key with credentials, as package web gives them.
func (m trader) lendAs(credentials string) error {
	ctx := receipt.WithCredentials(m.t.Context(), credentials)
	return entity.TellOnce(ctx, m.in, sheaf.Once{ID: "guarded"}, "guarded", lend{})
}

func (m trader) leaveKeys() {
	must(m.t, m.lendBriefly())
	must(m.t, m.lendAs("ann"))
}

// wantKeys repeats these requests. The model says that each counts once.
func (m trader) wantKeys() {
	m.leaveKeys()
	if err := m.lendAs("eve"); !errors.Is(err, receipt.ErrOtherCredentials) {
		m.t.Errorf("a repeat by another user: got %v, want %v", err, receipt.ErrOtherCredentials)
	}
}

// repeatAfterEarlyRestore restores the backup of version 1, and repeats requests which that lacks. The supplier
// checks that their calls have the ids of the first time.
func repeatAfterEarlyRestore(t *testing.T, dir string) {
	c := inMemory.config(t, t.TempDir())
	between := time.Now().Add(secondVersion - time.Second - sinceBegin())
	_, err := sheaf.RestoreAt(t.Context(), backend.Local(copyOfLocation(t, dir)), c.State, between)
	must(t, err)

	m := openMarket(t.Context(), t, c, loadSupplier(t, dir))
	for _, e := range append(lastMarketErrands(), holding("bolt")) {
		if reply, err := m.askWithin(time.Minute, e); reply != e.reply || err != nil {
			t.Errorf("%s: got %q and the error %v, want %q", e.id, reply, err, e.reply)
		}
	}
}
