package receipt

// This file reads what earlier releases of Sheaf have stored.

// matchesUnderived reports whether a receipt may be one that release v0.3.0 has left for the ticket's
// request. That release derived no content from the events.
func (t Ticket) matchesUnderived(e entry) bool { return t.has(derived) && e.content() == noContent }
