package early

import "maps"

// Ahead keeps the copies that have come before an earlier command of their stream. If they were dropped,
// each would leave a gap for the next, and a busy stream would never go early again.
//
// The zero value is empty. Senders post no more than a share of their bound in an epoch (I8).
type Ahead struct {
	copies map[place]keptCopy
	seals  int
}

type place struct{ stream, serial uint64 }

type keptCopy struct {
	command any
	seals   int // of the vnode when it came
}

// keptSeals is when a sealed copy has come, unless a repair has discarded it. The vnode may yet have to
// hear of one seal, the next has the sender's turn, and the third the receiver's.
const keptSeals = 3

// Keep holds a copy until the command before it has its turn.
func (a *Ahead) Keep(s Stamp, command any) {
	if a.copies == nil {
		a.copies = map[place]keptCopy{}
	}
	a.copies[place{s.Stream, s.Serial}] = keptCopy{command, a.seals}
}

// TakeAfter removes and returns the copies that follow a command without a gap.
func (a *Ahead) TakeAfter(s Stamp) (commands []any) {
	for next := (place{s.Stream, s.Serial + 1}); ; next.serial++ {
		c, kept := a.copies[next]
		if !kept {
			return commands
		}
		delete(a.copies, next)
		commands = append(commands, c.command)
	}
}

// Sealed drops the copies that are of no use any more.
func (a *Ahead) Sealed() {
	a.seals++
	maps.DeleteFunc(a.copies, func(_ place, c keptCopy) bool { return a.seals-c.seals >= keptSeals })
	if len(a.copies) == 0 {
		a.copies = nil // maps do not shrink
	}
}
