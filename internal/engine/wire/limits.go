package wire

// The setting cluster.limits.message bounds the events that an instance sends. A record, a report or an answer cannot be refused or made
// smaller, so every instance takes frames with room for the largest of them.
const (
	CommonFrame = 17 << 20 // bytes that every instance takes
	maxFrame    = 1 << 30  // bytes that a transport can carry
	maxRefusal  = 64 << 10 // bytes of the text of an error that answers an event
)

// BatchLimit returns the size of a frame that has room for an event of some bytes.
func BatchLimit(event int) int { return min(event+batchOverhead, maxFrame) }

// Limits are the settings of a member that its peers must keep to. They differ while a change reaches one member after the other.
type Limits struct {
	Frame   int // bytes of a frame
	Sources int // names of sources, if it coordinates
}

func refusalText(err error) string {
	text := err.Error()
	return text[:min(len(text), maxRefusal)]
}
