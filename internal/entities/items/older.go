package items

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// This file reads what earlier releases of Sheaf have stored.

// Upgrade converts a list of release v0.3.0. That kept no order, and no senders: a command that waited
// had been due in vain, or had no timer. All of these get one sender, and numbers; see [Item.Number].
func (l *List) Upgrade(sender string, lastNumber *uint64) {
	next := int64(atOnce)
	for i := range l.All() {
		switch x := l.At(i); {
		case x.stored.Call != "":
			x.stored.At = withoutTime
		case x.stored.Repeats == 0 && x.stored.Timer != 0:
		case x.stored.To == l.key:
			x.stored.From = sender
			x.stored.At = next
			x.Number(lastNumber)
			next = afterThat
		default:
			x.stored.At = atOnce // it now waits in its receiver
		}
	}
	l.sort()
}

// MarkOlderRetry moves what the fault of a waiting command says about its earlier tries into its flags. It must
// precede each change of that fault.
func (x *Item) MarkOlderRetry() {
	if flags := pending.FlagsOfRetry(x.Fault()); flags != 0 {
		x.EditWait(func(w *pending.Wait) { w.Flags |= flags })
	}
}

// IsStray reports whether it is a refusal that release v0.8.0 could not deliver; see [pending.IsStray].
func (x *Item) IsStray() bool { return pending.IsStray(x.stored.From) }
