package demand

import "time"

// A producer answers a demand with its newest number. This file decides what such an answer proves,
// and what the lack of one does. That depends on how the producer is written:
//
//   - A lazy one reads its log only as far as each demand goes, or a block further. If it answers
//     a demand for 1 to 1,024 with 1,024, the log may have a million more.
//   - One that returns early gives no answer if it has none of the demanded numbers. Others give
//     none only while they cannot read their log.
//
// No producer declares its kind. So each is taken to be lazy and to return early, until an answer
// shows otherwise. While its log is busy, no regular demand shows whether it returns early, since each
// finds a message. So the inlet asks, with a probe.

// habits is what the answers of a producer have shown.
type habits struct {
	answersAlways bool // it has answered a demand that began after its newest number
	readsUnasked  bool // its newest number has risen although no demand needed that

	newest   uint64 // highest number that it has answered
	demanded uint64 // highest number that was demanded at its last answer

	probes   int    // how many it has got
	probe    *Range // the last one, until it has answered that
	answered bool   // it has answered some demand since the last one
}

// mostProbes allows for a probe that is lost, or that meets an outage.
const mostProbes = 3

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
	h.answered = true
	isProbe := h.probe != nil && *h.probe == demand
	if isProbe {
		h.probe = nil
	}

	// A lazy producer may read a block for any demand. So a probe must not make it seem to follow its log.
	hadEnough := h.demanded == w.demanded && h.newest >= w.demanded
	if hadEnough && newest > h.newest && !isProbe {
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

// Probe returns an empty demand beyond the end of the log, if it is not known yet whether the producer
// answers such a demand. Call it before [Window.Demand]. The caller must pass it on instead of that.
func (w *Window) Probe(now time.Time) []Range {
	h := &w.tail.habits
	switch {
	case h.answersAlways, h.probes == mostProbes, w.Held(now):
		return nil
	case !h.answered: // it may not be able to read its log, and the probe would be wasted
		return nil
	case w.Highest() > w.demanded: // the probe would not lie beyond the end
		return nil
	}
	h.probes++
	h.probe = &Range{From: w.demanded + 1, To: w.demanded}
	h.answered = false
	w.confirmed = w.asked // as before each demand; see [Window.Has]
	return []Range{*h.probe}
}

// MayIgnore reports whether a sound producer that tells its newest number may leave a demand
// unanswered that begins at a number.
func (w *Window) MayIgnore(from uint64) bool {
	return w.tail.known && !w.tail.habits.answersAlways && from > w.Highest()
}
