// Package early lets the commands and calls of entities continue from the notes of a journal (I24).
//
// Every message still takes its way through an epoch. An early copy only overtakes that sealed copy,
// so it may be dropped at any point, which costs time and nothing else.
//
//	sender's turn ── note ──▶ early copy ──▶ receiver's turn, with a receipt ── note ──▶ …
//	      └───────── epoch ─▶ sealed copy ─▶ the receipt turns it away
//
// A command need not wait for the sync of its sender's note: the note of its receiver comes later in
// the same journal. A call leaves the process, and so waits for it.
package early
