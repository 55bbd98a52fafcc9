package stall

// The goroutine that looks after an actor also warns before its receipts fill their room.

// KeepsReplies sets the bytes of the actor's receipts.
func (w *Watch) KeepsReplies(bytes int) { w.replies.Store(int64(bytes)) }

// NameCrowder sets the key that has most of them, which has the app's type.
func (w *Watch) NameCrowder(key any) { w.crowder.Store(&key) }

// Replies returns what these have set. The key is nil if none is known.
func (w *Watch) Replies() (bytes int64, crowder any) {
	if key := w.crowder.Load(); key != nil {
		crowder = *key
	}
	return w.replies.Load(), crowder
}
