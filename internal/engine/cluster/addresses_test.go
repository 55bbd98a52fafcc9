package cluster

import (
	"testing"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestRestartedMemberIsDialedWhereItIsNow: a last message of its earlier process does not outweigh the membership. Otherwise the new
// process would never reach all members, and could not join them.
func TestRestartedMemberIsDialedWhereItIsNow(t *testing.T) {
	first, second := uuid.Must(uuid.NewV7()), uuid.Must(uuid.NewV7())
	for _, x := range []struct {
		what          string
		heard, listed uuid.UUID
		want          string
	}{
		{"the list is newer", first, second, "listed"},
		{"the message is newer", second, first, "heard"},
		{"the membership knows no incarnations", first, uuid.Nil, "heard"},
	} {
		book := newAddressBook(local.New(local.Config{}), &api.ClusterConfig{})
		book.list([]remote.Member{{Instance: "b", Incarnation: x.listed, Address: "listed"}})
		book.remember(vnode.Member{Instance: "b", Incarnation: x.heard, Address: "heard"})
		if got := book.others()[0].Address; got != x.want {
			t.Errorf("%s: dialed at the address that was %s, want the one that was %s", x.what, got, x.want)
		}
	}
}
