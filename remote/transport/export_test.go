package transport

import (
	"time"

	"google.golang.org/grpc"
)

// BePatient makes Close wait a minute for the last frames, which a busy machine may not send in half a second. Call it before Dial.
func (t *Transport) BePatient() { t.patience = time.Minute }

// Silence is the time without messages after which a connection ends.
const Silence = silence

// LongestClose adds up the timers for which Close may wait: its own, and then that of a session.
func (t *Transport) LongestClose() time.Duration { return t.patience + max(t.patience, linger) }

// EndedByClose reports whether a connection has ended for a reason that Close gives. When its
// patience is over, it removes the members.
func EndedByClose(why error) bool { return why == errClosed || why == errRemoved }

// Bare returns the options that make another gRPC stream behave like a stream of the transport.
func (t *Transport) Bare() ([]grpc.ServerOption, []grpc.DialOption) {
	return t.serverOptions(nil), t.dialOptions()
}

// ServiceDesc describes the transport's stream with another handler.
func ServiceDesc(handle grpc.StreamHandler) *grpc.ServiceDesc { return serviceDesc(handle) }

// Method is the path of that stream.
const Method = "/" + serviceName + "/" + streamName
