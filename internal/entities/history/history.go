// Package history keeps the newest turns of an entity. They are the field History of its state, from
// level 7 on. So they are exact, and move, roll back and end with the entity.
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
)

func (k Kind) String() string {
	return [...]string{"command", "timer", "call", "refusal", "operator", "unknown"}[min(k, Order+1)]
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
}

// TraceID returns the id of the trace as people write it; empty if there is none.
func (x *Line) TraceID() string { return hex.EncodeToString([]byte(x.Trace)) }

// Limits bound a log.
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
	l.drop(l.count()+1-limits.Lines, math.MinInt64)

	b, at := *l, len(*l)
	b = binary.LittleEndian.AppendUint64(append(b, 0), uint64(x.At))
	b = append(b, byte(x.Kind))
	b = appendText(b, x.Name, nameSize)
	b = appendText(b, x.Sender, nameSize)
	b = appendText(b, x.Step, nameSize)
	b = appendText(b, x.Trace, nameSize)
	b = appendText(b, x.Failure, lineSize-(len(b)-at)-1)
	b[at] = byte(len(b) - at - 1)

	binary.LittleEndian.PutUint16(b, uint16(l.count()+1))
	binary.LittleEndian.PutUint32(b[2:], uint32(limits.Keep/time.Second))
	*l = b
}

// appendText appends a text of at most so many bytes. An ellipsis ends one that was longer.
func appendText(b []byte, text string, most int) []byte {
	const more = "…"
	if len(text) > most {
		end := most - len(more)
		for end > 0 && !utf8.RuneStart(text[end]) {
			end--
		}
		text = text[:end] + more
	}
	return append(append(b, byte(len(text))), text...)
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

// drop removes at least so many of the oldest lines, and those up to a time.
func (l *Log) drop(least int, until int64) {
	kept, dropped := []byte((*l)[headSize:]), 0
	for len(kept) > 0 {
		line, rest := next(kept)
		if line != nil && dropped >= least && timeOf(line) > until {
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
	l.drop(0, now-l.keep())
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
		x := Line{At: timeOf(line), Kind: Kind(line[fixedSize-1])}
		texts := line[fixedSize:]
		for _, text := range [...]*string{&x.Name, &x.Sender, &x.Step, &x.Trace, &x.Failure} {
			if len(texts) == 0 || int(texts[0]) >= len(texts) {
				return all
			}
			*text = string(texts[1:][:texts[0]])
			texts = texts[1+len(*text):]
		}
		all = append(all, x)
	}
	return all
}
