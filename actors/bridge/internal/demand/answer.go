package demand

// A producer answers a demand with its newest number. This file decides what such an answer proves,
// and what the lack of one does. That depends on how the producer is written:
//
//   - A lazy one reads its log only as far as each demand goes, or a block further. If it answers
//     a demand for 1 to 1,024 with 1,024, the log may have a million more.
//   - One that returns early gives no answer if it has none of the demanded numbers. Others give
//     none only while they cannot read their log.
//
// No producer declares its kind. So each is taken to be lazy and to return early, until an answer
// shows otherwise.

// habits is what the answers of a producer have shown.
type habits struct {
	answersAlways bool // it has answered a demand that began after its newest number
	readsUnasked  bool // its newest number has risen although no demand needed that

	newest   uint64 // highest number that it has answered
	demanded uint64 // highest number that was demanded at its last answer
}

// Evidence is how well an answer shows that the log has no further message.
type Evidence int

// The degrees of evidence.
const (
	NoEvidence Evidence = iota
	Likely              // the producer seems to follow the end of its log, whatever is demanded
	Certain             // the producer was to send the next number, and did not have it
)

// Answered takes the newest number with which the producer has answered a demand. Call it after
// [Window.Has] or [Window.Exists].
func (w *Window) Answered(demand Range, newest uint64) Evidence {
	h := &w.tail.habits
	if newest < demand.From {
		h.answersAlways = true
	}
	hadEnough := h.demanded == w.demanded && h.newest >= w.demanded
	if hadEnough && newest > h.newest {
		h.readsUnasked = true
	}
	h.newest = max(h.newest, newest)
	h.demanded = w.demanded

	// A lazy producer may read nothing for an empty demand. So that counts only while an earlier
	// demand for the next number still stands, since no other is then sent soon.
	wanted := demand.From <= demand.To || w.tail.pushing > 0 || w.asked > newest
	switch {
	case wanted && newest < demand.To:
		return Certain
	case h.readsUnasked:
		return Likely
	}
	return NoEvidence
}

// MayIgnore reports whether a sound producer that tells its newest number may leave a demand
// unanswered that begins at a number.
func (w *Window) MayIgnore(from uint64) bool {
	return w.tail.known && !w.tail.habits.answersAlways && from > w.Highest()
}
