package items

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
