package stall

// The goroutine that looks after an actor also warns before its receipts fill their room.

// KeepsReplies sets the bytes of the actor's receipts.
func (w *Watch) KeepsReplies(bytes int) { w.replies.Store(int64(bytes)) }

// NameCrowder sets the key that has most of them, which has the app's type.
func (w *Watch) NameCrowder(key any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.crowder = key
}

// ReplyBytes returns what KeepsReplies has set. It takes no lock, so a status never waits for it.
func (w *Watch) ReplyBytes() int64 { return w.replies.Load() }

// Replies returns what these have set. The key is nil if none is known.
func (w *Watch) Replies() (bytes int64, crowder any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.replies.Load(), w.crowder
}
