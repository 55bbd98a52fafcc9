package sheaf

import (
	"context"
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// FinalizeError names the instances that keep [Instance.Finalize] from raising the level.
//
//	struct {
//		OldMembers []string // members that run an older release
//		OldClients []string // connected clients that run an older release
//		Silent     []string // members that have not answered
//	}
//	func (e *FinalizeError) Error() string
type FinalizeError = api.FinalizeError

// ErrLevel says that a feature cannot be used before [Instance.Finalize].
// [api.ErrLevel] lists the features of each level.
var ErrLevel = api.ErrLevel

// Finalize ends an upgrade of Sheaf: it raises the store to the level of this release, as the
// command sheaf finalize does. Until then an older release can run beside this one, or in its
// place. Afterwards it is refused, and only a backup or a fork of an older epoch leads back to it.
//
// Any member may call Finalize, more than once, and whatever the setting state.level says. If a
// member or a connected client runs an older release, or a member does not answer, the error is
// a [*FinalizeError]. If ctx ends first, the level may rise nevertheless: [Status] shows it.
//
// The command reaches the members through the store, so even with --dry-run it needs write access
// and takes a few seconds. If no member responds within 15 s, or the store fails, its outcome is
// unknown: a member that has read the request may still raise the level when the store is back.
// Members of an older release do not see the request, so they cause that time-out too. Use the
// command of this release. That of v0.7.0 raises a store only to level 9, that of v0.6.0 to level 8, and
// that of v0.5.0 to level 7. Each may be refused by a cluster in which its release and this one are mixed.
func (i *Instance[K, E, S]) Finalize(ctx context.Context) error {
	if err := i.in.Finalize(ctx); err != nil {
		return fmt.Errorf("finalize: %w", err)
	}
	return nil
}

// SetLegacyProtobuf chooses how the whole process writes a protobuf message that lies inside a
// struct, a list or a map. Call it at the start of main if other programs read the form of release
// v0.4.0, which treated such a message like any Go struct. It is off by default.
//
//	off   {"Placed":"1970-01-01T00:01:00Z"}
//	on    {"Placed":{"seconds":60}}
//
// The setting applies to the JSON of all connectors and of the dashboard, and to [CBOR] where the
// program calls that codec itself or wraps it in its own. Both forms are read either way. If the two
// readings of some JSON differ, the setting decides. A value that is itself a message is not affected.
//
// Keep it on until all programs that read your JSON can read the default form. It does not depend
// on the store's level. It changes the sinks for files, Kafka, NATS and webhooks, the responses of
// package web, and the states in the dashboard. It does not change the fields of a command in a
// dead letter, or the output of the sheaf command. The legacy form cannot carry a oneof, which is
// written but not read back. A value that it cannot express at all, such as a NaN, is written in
// the default form.
//
// A source reads both "1970-01-01T00:01:00Z" and {"seconds":60} as the same timestamp, and skips
// keys that the message lacks. Without the setting, it refuses a faulty text that names a field as
// only protobuf's JSON does, such as {"typeUrl":5}. With the setting it skips the key typeUrl,
// because the legacy form calls that field type_url.
//
// In a codec that wraps [CBOR], the legacy form stores a message's fields by name, so do not rename
// them. Unknown fields survive in it, unless v0.4.0 or v0.5.0 reads the message, or the codec wraps
// vnode.StrictCBOR. A message that would lose a known field, such as one in a oneof, is written in
// the wire format. The wire format refuses a string that is not UTF-8, so correct such strings
// before you finalize, or keep the setting on. The default codec always writes the wire format, and
// so does CBOR if it is assigned to App.StateCodec or App.EventCodec without a wrapper.
//
// A program of v0.4.0 whose codec wraps [CBOR] can upgrade member by member, provided that it skips
// v0.5.0. At level 6, CBOR writes each message in the legacy form, which all releases from v0.4.0 on
// read. Use messages that v0.4.0 cannot store itself, such as one whose oneof is set, only after you
// have finalized. Release v0.5.0 uses the wire format at every level, also for states that it only
// writes again, so v0.4.0 may fail to open a store on which v0.5.0 has run. Go back to v0.5.0 then, or
// restore an older backup. A program that comes from v0.5.0 needs no call of SetLegacyProtobuf.
func SetLegacyProtobuf(on bool) { protovalue.SetLegacy(on) }
