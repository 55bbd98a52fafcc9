package continuous

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

// This file finds out whether the writer of a location lives. An idle one writes nothing, so a newcomer
// calls the roll, as in a cluster. Each side counts only its own waits.
//
//	newcomer   ─ reads the roll ─┬─ closed, or by this very folder ─────────────▶ free at once
//	                             └─ writes a call ─┬─ closed meanwhile ─────────▶ free
//	                                               ├─ silence ──────────────────▶ free
//	writer     ─ reads the roll each lookEvery ────┴─ answers with a new beat ──▶ taken
//
// The roll only keeps newcomers away. The number of the next point still decides between two writers.
// A folder needs no call, since its writer holds its lock. holder.go has the writer's side.

const (
	// rollKey is not writerKey, so that a late answer cannot undo a takeover.
	rollKey = "roll"
	// closedKey has the last roll of a writer that has closed. Under rollKey, a call could overwrite that.
	closedKey = "closed"
)

const (
	// A newcomer counts only its reads that succeed. So a slow bucket, or its own sleep, is no silence.
	listenEvery = 500 * time.Millisecond
	listens     = 20
	silence     = listens * listenEvery

	// longSilence is the age from which an unanswered call of an earlier start spares the wait. A program
	// whose deadline is shorter than a silence would otherwise never get through. Only this compares two
	// clocks, and a writer that lives erases each call within seconds.
	longSilence = 30 * time.Second

	// mostCalls bounds the calls in a row. A change that is no answer may be the last request of a killed
	// process, so only several show life.
	mostCalls = 3
)

// roll is the object under rollKey or closedKey, in JSON.
type roll struct {
	Writer string `json:"writer"`         // its name under writerKey; release v0.7.0 changes only that one
	Host   string `json:"host,omitempty"` // says to a person where it runs
	Home   string `json:"home,omitempty"` // see homeOf
	Beat   string `json:"beat"`           // new with each write of the writer; a call keeps it

	Call     string `json:"call,omitempty"`      // of a newcomer that waits for an answer
	CallHost string `json:"call_host,omitempty"` // where that runs
	Heard    string `json:"heard,omitempty"`     // the call that the writer has answered

	CalledAt     time.Time `json:"called_at,omitzero"`      // of the first call since the last sign of life
	CalledNumber uint64    `json:"called_number,omitempty"` // of the newest point then

	Closed bool   `json:"closed,omitempty"` // the writer has copied its last commit
	Heir   string `json:"heir,omitempty"`   // the request for which it has closed; see handover.go
}

// isUnanswered reports whether a call lies in the roll, and its writer has given no sign of life since.
// One new point may have been on its way when that was killed.
func (r roll) isUnanswered(lastNumber uint64) bool {
	return r.Call != "" && lastNumber <= r.CalledNumber+1
}

// findWriter returns what findRoll does, and the name under writerKey.
func findWriter(ctx context.Context, archive backend.Objects) (_ roll, name string, _ error) {
	found, err := findRoll(ctx, archive)
	if err != nil {
		return roll{}, "", err
	}
	text, err := archive.Get(ctx, writerKey, backend.Range{})
	if errors.Is(err, backend.ErrNotFound) {
		err = nil
	}
	return found, string(text), err
}

// findRoll returns the roll, or the last one of its writer if that has closed.
func findRoll(ctx context.Context, archive backend.Objects) (roll, error) {
	found, err := readRoll(ctx, archive, rollKey)
	if err != nil {
		return roll{}, err
	}
	last, err := readRoll(ctx, archive, closedKey)
	if last.Closed && last.Writer == found.Writer {
		return last, nil
	}
	return found, err
}

// readRoll returns the zero roll for one that is lost or damaged.
func readRoll(ctx context.Context, archive backend.Objects, key string) (r roll, _ error) {
	text, err := archive.Get(ctx, key, backend.Range{})
	if err != nil && !errors.Is(err, backend.ErrNotFound) {
		return roll{}, err
	}
	if json.Unmarshal(text, &r) != nil {
		r = roll{}
	}
	return r, nil
}

func (r roll) write(ctx context.Context, archive backend.Objects) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if r.Closed {
		return archive.Put(ctx, closedKey, text)
	}
	return archive.Put(ctx, rollKey, text)
}

// presence is the outcome of a roll call.
type presence int

const (
	absent   presence = iota
	answered          // a writer has answered this very call
	writing           // none has, but the location keeps changing, as by a writer of release v0.7.0
)

// caller makes a roll call.
type caller struct {
	archive backend.Objects
	request string // the id under which it asks the writer to hand over; empty if it does not

	// isHome reports whether a writer had the folder whose lock the caller has now. It may be nil.
	isHome func(roll) bool
	// waits is told for whom the caller begins to listen. It may be nil.
	waits func(roll)
}

// call finds out whether the location has a writer that lives.
func (c caller) call(ctx context.Context) (presence, error) {
	for range mostCalls {
		found, name, err := findWriter(ctx, c.archive)
		if err != nil || c.hasLeft(found, name) {
			return absent, err
		}
		if found.Closed && found.Writer == name { // for another newcomer, whom a call could disturb
			if now, err := c.listen(ctx, found); err != nil || now.Beat == found.Beat {
				return absent, err
			}
			continue
		}
		numberBefore, err := lifecycle.LastNumber(ctx, c.archive)
		if err != nil {
			return absent, err
		}
		if !found.isUnanswered(numberBefore) {
			found.CalledAt = time.Now()
			found.CalledNumber = numberBefore
		} else if time.Since(found.CalledAt) >= longSilence {
			return absent, nil
		}

		now, isAnswer, err := c.ask(ctx, found)
		switch {
		case err != nil:
			return absent, err
		case isAnswer:
			return answered, nil
		case now.Beat != found.Beat: // it has closed, or somebody else has come
			continue
		}

		// One new point may have been on its way when its writer was killed.
		switch number, err := lifecycle.LastNumber(ctx, c.archive); {
		case number == numberBefore || err != nil:
			return absent, err
		case number > numberBefore+1:
			return writing, nil
		}
	}
	return writing, nil
}

// hasLeft reports whether a roll shows without a call that the writer of a name is gone.
func (c caller) hasLeft(r roll, name string) bool {
	if r.Writer != name { // the roll is lost, or older than the writer
		return false
	}
	neverHadOne := r.Writer == "" && r.Call == ""
	isFree := r.Closed && (r.Heir == "" || r.Heir == c.request)
	return neverHadOne || isFree || c.isHome != nil && c.isHome(r)
}

// ask writes a call into a roll. It returns the roll once a writer has changed that, or the time is over.
func (c caller) ask(ctx context.Context, found roll) (now roll, isAnswer bool, err error) {
	if c.waits != nil {
		c.waits(found)
	}
	call := found
	call.Call = uuid.NewString()
	call.CallHost = thisHost()
	if call.Closed { // a writer of release v0.7.0 has come since
		call.Writer = ""
		call.Closed = false
		call.Heir = ""
	}
	if err := call.write(ctx, c.archive); err != nil {
		return roll{}, false, err
	}
	now, err = c.listen(ctx, call)
	return now, now.Heard == call.Call && !now.Closed, err
}

// listen returns the roll once a writer has changed it, or a silence is over.
func (c caller) listen(ctx context.Context, before roll) (now roll, err error) {
	for range listens {
		if c.request != "" {
			renewRequest(ctx, c.archive, c.request)
		}
		if err := backoff.Pause(ctx, listenEvery); err != nil {
			const text = "wait %v for a sign of the last program that wrote there: allow more time, or try again in %v: %w"
			return roll{}, fmt.Errorf(text, silence, longSilence, err)
		}
		if now, err = findRoll(ctx, c.archive); err != nil || now.Beat != before.Beat {
			break
		}
	}
	return now, err
}
