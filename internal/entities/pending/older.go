package pending

// This file reads what earlier releases of Sheaf have stored.

// waitsWithoutSender reports whether an item that names no sender is a command that waits, and no timer.
// Release v0.3.0 stored no senders. Such a command has no number there, or was due in vain.
func (x *Item) waitsWithoutSender() bool { return x.Timer == 0 || x.Repeats != 0 }
