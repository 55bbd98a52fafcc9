package api

import (
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// Overview describes a whole cluster, as one of its members sees it. It encodes as JSON, and decodes again with errors that have only their text.
type Overview struct {
	App         string
	Instance    string // the member that was asked
	Coordinator string
	Epoch       vnode.Epoch
	Owners      []int // by vnode: an index into Members, or -1
	Members     []MemberOverview
}

// MemberOverview describes one member.
type MemberOverview struct {
	Instance string
	Silent   string    // why the member has not answered; the other fields are then zero
	At       time.Time // by its clock
	Status   Status
	Vnodes   []VnodeLoad // the vnodes that it owns
	HotKeys  []HotKey    // hottest first
	Seals    []TimedSeal // the newest, oldest first
}

// VnodeLoad says how large and how busy a vnode is.
type VnodeLoad struct {
	Vnode   vnode.ID
	Keys    int64  // at its last capture
	Bytes   int64  // estimated size of these keys and their states, encoded
	Applied uint64 // counter: events that it took on this member
}

// HotKey is a key with many events, as samples show.
type HotKey struct {
	Key   string // as sheaf get takes it
	Vnode vnode.ID
	Rate  float64 // events per second
}

// TimedSeal is a sealed epoch with the time at which it was opened.
type TimedSeal struct {
	SealStatus
	Opened time.Time
}
