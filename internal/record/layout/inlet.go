package layout

import (
	"fmt"
	"math"
	"strings"
)

// An inlet numbers its messages, and a message may have many events. The engine needs a position for
// each event. So message n owns the positions after (n-1) × MessageSpan up to n × MessageSpan, and its
// events take the last of these. Stores keep the positions, and people see the numbers.

// Inlet begins the name of the source that an inlet is in a store.
const Inlet = "sheaf:inlet/"

const (
	// MessageSpan is the number of positions of a message. It must never change.
	MessageSpan = 1 << 16
	// MaxMessage is the highest number that has positions.
	MaxMessage = math.MaxUint64 / MessageSpan
)

// InletName returns the name that the program gave an inlet; false if the source is none.
func InletName(source string) (string, bool) { return strings.CutPrefix(source, Inlet) }

// MessageStart returns the lowest position of message n. A skip of it stands for the whole message.
func MessageStart(n uint64) uint64 { return (n-1)*MessageSpan + 1 }

// MessageEnd returns the highest position of message n.
func MessageEnd(n uint64) uint64 { return n * MessageSpan }

// MessageAt returns the number of the message that owns a position; 0 for position 0.
func MessageAt(position uint64) uint64 {
	return position/MessageSpan + min(position%MessageSpan, 1)
}

// MessagesUpTo returns the number of the last message that lies wholly before a cut. In a store of
// format 7, the cut may lie inside the next one.
func MessagesUpTo(cut uint64) uint64 { return cut / MessageSpan }

// MessageOf returns the number of the message that an event is part of; 0 unless its source is an inlet.
func MessageOf(source string, position uint64) uint64 {
	if !strings.HasPrefix(source, Inlet) {
		return 0
	}
	return MessageAt(position)
}

// NameMessage names the message that an event is part of, for people; false unless its source is an inlet.
func NameMessage(source string, position uint64) (string, bool) {
	name, isInlet := InletName(source)
	return fmt.Sprintf("message %d of inlet %.255q", MessageAt(position), name), isInlet
}

// SkipEnd returns the last position that a skip stands for: its own, unless it is the start of a message.
func SkipEnd(source string, skip uint64) uint64 {
	if n := MessageOf(source, skip); n != 0 && skip == MessageStart(n) {
		return MessageEnd(n)
	}
	return skip
}

// NameCut says how far a source is, for people: "message 17" for an inlet, and else "position 17".
func NameCut(source string, cut uint64) string {
	if strings.HasPrefix(source, Inlet) {
		return fmt.Sprint("message ", MessagesUpTo(cut))
	}
	return fmt.Sprint("position ", cut)
}

// ShortName returns the name under which commands take what [NameCut] prints: for an inlet, its own.
func ShortName(source string) string { return strings.TrimPrefix(source, Inlet) }
