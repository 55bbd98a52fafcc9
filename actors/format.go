package actors

import "github.com/sheaf-go/sheaf/internal/engine/wire"

// WireFormat is the version of the messages between instances. Members and clients of another are refused.
const WireFormat = wire.Format
