// Package history keeps the newest turns of an entity. They are the field History of its state.
// So they are exact, and move, roll back and end with the entity.
//
//	size     a log; numbers are little endian
//	2        number of lines
//	4        seconds for which a line is kept
//	…        the lines, oldest first
//
//	size     a line
//	1        number of the bytes that follow
//	8        time in milliseconds since 1970
//	1        its [Kind]
//	…        name, sender, step, trace id and failure, each after its length in one byte
//	…        optional: user, receiver, and the milliseconds that it took as a varint, in the same way
package history

import (
	"encoding/binary"
	"encoding/hex"
	"math"
	"time"
	"unicode/utf8"
)

// The bounds of a history.
const (
	MaxLines = 1000
	MinKeep  = time.Second
	MaxKeep  = math.MaxUint32 * time.Second
)

const (
	headSize  = 6
	fixedSize = 10 // of a line, before its texts
	lineSize  = 256
	nameSize  = 48 // of a name, a sender or a step; the failure gets the rest
)

// Kind says what has brought a turn about. The numbers are stored.
type Kind byte

// The kinds.
const (
	Command Kind = iota
	Timer
	Call    // its outcome
	Refusal // of a command that the entity has sent
	Order   // of an operator
	Step    // the end of a step of a command, which is no turn of a method
	Join    // of a presence
	Leave   // of a presence
)

func (k Kind) String() string {
	names := [...]string{"command", "timer", "call", "refusal", "operator", "step", "join", "leave", "unknown"}
	return names[min(k, Leave+1)]
}

// Line describes one turn. It has no field of a command.
type Line struct {
	At      int64 // in milliseconds since 1970
	Kind    Kind
	Name    string // of the command or call
	Sender  string // the key of an entity, or the name of a producer or source
	Step    string // of a saga, which was running or being undone when the turn began
	Trace   string // the 16 bytes of its id
	Failure string

	User string // whom a hook has named for the command
	To   string // the key of the entity that a step has asked; empty for a call
	Took int64  // milliseconds since the start of a step, a call, or a command that has waited
}

// TraceID returns the id of the trace as people write it; empty if there is none.
func (x *Line) TraceID() string { return hex.EncodeToString([]byte(x.Trace)) }

// Limits bound a log. Lines counts for turns and for steps apart, so that many steps push no turn out.
type Limits struct {
	Lines int
	Keep  time.Duration
}

// Log is the encoded history of one entity. Its methods take bytes that are no line for its end.
type Log []byte

// Add appends a line, and drops the oldest ones beyond the limit.
func (l *Log) Add(x *Line, limits Limits) {
	if len(*l) < headSize {
		*l = make(Log, headSize, 64)
	}
	l.dropUntil(math.MinInt64)
	l.makeRoom(x.Kind, limits.Lines)

	b, at := *l, len(*l)
	b = binary.LittleEndian.AppendUint64(append(b, 0), uint64(x.At))
	b = append(b, byte(x.Kind))
	b = appendText(b, x.Name, nameSize)
	b = appendText(b, x.Sender, nameSize)
	b = appendText(b, x.Step, nameSize)
	b = appendText(b, x.Trace, nameSize)
	optional := x.optional()
	b = appendText(b, x.Failure, lineSize-(len(b)-at)-1-len(optional))
	b = append(b, optional...)
	b[at] = byte(len(b) - at - 1)

	binary.LittleEndian.PutUint16(b, uint16(l.count()+1))
	binary.LittleEndian.PutUint32(b[2:], uint32(limits.Keep/time.Second))
	*l = b
}

// optional returns the last part of a line. Only that of a step has a receiver, and it has no sender or
// user, so some room is always left for the failure.
func (x *Line) optional() (b []byte) {
	if x.User == "" && x.To == "" && x.Took <= 0 {
		return nil
	}
	b = appendText(b, x.User, nameSize)
	b = appendText(b, x.To, nameSize)
	return appendText(b, string(binary.AppendUvarint(nil, uint64(max(x.Took, 0)))), binary.MaxVarintLen64)
}

// appendText appends a text of at most so many bytes.
func appendText(b []byte, text string, most int) []byte {
	text = cut(text, most)
	return append(append(b, byte(len(text))), text...)
}

// cut ends a text that is too long with an ellipsis.
func cut(text string, most int) string {
	const more = "…"
	if len(text) <= most {
		return text
	}
	end := max(most-len(more), 0)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + more
}

func (l *Log) count() int  { return int(binary.LittleEndian.Uint16(*l)) }
func (l *Log) keep() int64 { return 1000 * int64(binary.LittleEndian.Uint32((*l)[2:])) }

// next splits off the first of some lines; nil if there is none.
func next(lines []byte) (line, rest []byte) {
	if len(lines) < fixedSize || lines[0] < fixedSize || int(lines[0]) >= len(lines) {
		return nil, nil
	}
	return lines[:1+int(lines[0])], lines[1+int(lines[0]):]
}

func timeOf(line []byte) int64 { return int64(binary.LittleEndian.Uint64(line[1:])) }

// quotaOf tells the two sorts of lines apart that each have the limit.
func quotaOf(k Kind) int {
	if k == Step {
		return 1
	}
	return 0
}

func kindOf(line []byte) Kind { return Kind(line[fixedSize-1]) }

// makeRoom drops the oldest lines beyond the limit, for one more of some kind.
func (l *Log) makeRoom(k Kind, limit int) {
	if l.count() < limit {
		return
	}
	excess := [2]int{-limit, -limit}
	excess[quotaOf(k)]++
	for line, rest := next((*l)[headSize:]); line != nil; line, rest = next(rest) {
		excess[quotaOf(kindOf(line))]++
	}

	// The lines that stay move up within the log's own memory.
	kept, rest, count := (*l)[:headSize], []byte((*l)[headSize:]), l.count()
	for max(excess[0], excess[1]) > 0 {
		var line []byte
		line, rest = next(rest)
		if left := &excess[quotaOf(kindOf(line))]; *left > 0 {
			*left--
			count--
		} else {
			kept = append(kept, line...)
		}
	}
	binary.LittleEndian.PutUint16(kept, uint16(max(count, 0)))
	kept = append(kept, rest...)
	*l = kept
}

// dropUntil removes the lines up to a time.
func (l *Log) dropUntil(until int64) {
	kept, dropped := []byte((*l)[headSize:]), 0
	for len(kept) > 0 {
		line, rest := next(kept)
		if line != nil && timeOf(line) > until {
			break
		}
		kept = rest
		dropped++
	}
	if dropped > 0 {
		binary.LittleEndian.PutUint16(*l, uint16(max(l.count()-dropped, 0)))
		*l = append((*l)[:headSize], kept...)
	}
}

// Expire drops the lines that are too old now. It returns when to call it again; 0 if no line is left.
func (l *Log) Expire(now int64) (again int64) {
	if len(*l) < headSize {
		return 0
	}
	l.dropUntil(now - l.keep())
	oldest, _ := next((*l)[headSize:])
	if oldest == nil {
		return 0
	}
	// All entities share these times, so an idle store seals eight epochs until its last line has gone.
	period := max(l.keep()/8, 1)
	return ((timeOf(oldest)+l.keep())/period + 1) * period
}

// Lines returns the lines, oldest first. The log may be nil.
func (l *Log) Lines() (all []Line) {
	if l == nil || len(*l) < headSize {
		return nil
	}
	for line, rest := next((*l)[headSize:]); line != nil; line, rest = next(rest) {
		x, ok := parseLine(line)
		if !ok {
			return all
		}
		all = append(all, x)
	}
	return all
}

func parseLine(line []byte) (_ Line, ok bool) {
	const required = 5 // texts
	x := Line{At: timeOf(line), Kind: kindOf(line)}
	var took string
	texts := line[fixedSize:]
	for i, text := range [...]*string{&x.Name, &x.Sender, &x.Step, &x.Trace, &x.Failure, &x.User, &x.To, &took} {
		if len(texts) == 0 || int(texts[0]) >= len(texts) {
			return x, i >= required
		}
		*text = string(texts[1:][:texts[0]])
		texts = texts[1+len(*text):]
	}
	millis, _ := binary.Uvarint([]byte(took))
	x.Took = int64(min(millis, math.MaxInt64/uint64(time.Millisecond))) // so that it is a time.Duration
	return x, true
}
