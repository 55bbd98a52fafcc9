package sheaf

import "github.com/sheaf-go/sheaf/internal/codec/protovalue"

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
func SetLegacyProtobuf(on bool) { protovalue.SetLegacy(on) }
