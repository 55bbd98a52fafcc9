package continuous

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/google/uuid"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/backend"
)

// This file has the writer's side of the roll; see roll.go.

const (
	lookEvery = 3 * time.Second // an idle month of these gets costs 35 cents on S3
	lookTime  = 4 * time.Second // for each request; if one hangs, the next look still answers in time
	warnEvery = time.Minute     // of a newcomer that waits
)

// holder answers the roll. It has a goroutine of its own, since one upload may take minutes.
type holder struct {
	mine    roll
	doubted context.Context // ends once the roll is lost, or another's
	stop    func()          // also waits for the goroutine
}

// sharedFacts are what the holder's goroutine has in common with that of the writer.
type sharedFacts struct {
	archive backend.Objects
	began   *backend.Record // the newest record at the last takeover
	owner   *Backup         // nil until the instance runs
	heir    string          // the request for which it hands over; empty if it does not
}

// sharing guards them.
type sharing struct {
	mu    sync.Mutex
	facts sharedFacts
}

func (s *sharing) get() sharedFacts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.facts
}

func (s *sharing) change(do func(*sharedFacts)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do(&s.facts)
}

func thisHost() string {
	name, _ := os.Hostname() // it is only for people
	return fmt.Sprintf("process %d on %s", os.Getpid(), name)
}

// hold writes a name into the location, and answers for it from then on.
func (w *writer) hold(ctx context.Context, name string) error {
	w.letGo()
	mine := roll{Writer: name, Host: thisHost(), Home: w.home, Beat: uuid.NewString()}
	if err := mine.write(ctx, w.archive); err != nil {
		return err
	}
	w.hasHeld = true
	w.mustCall.Store(false)

	doubted, doubt := context.WithCancel(context.Background())
	running, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	w.holder = &holder{mine: mine, doubted: doubted, stop: func() {
		cancel()
		<-done
	}}
	go func() {
		defer close(done)
		defer doubt()
		w.keepAnswering(running, mine)
	}()
	return w.archive.Put(ctx, writerKey, []byte(name))
}

// keepAnswering returns when the roll is no longer that of this process, or ctx ends.
func (w *writer) keepAnswering(ctx context.Context, mine roll) {
	if w.to.locks() {
		<-ctx.Done() // nobody calls
	}
	looks := time.NewTicker(lookEvery)
	defer looks.Stop()
	var warnedAt time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-looks.C:
		}
		call, isMine := w.answer(ctx, mine)
		if !isMine {
			return
		}
		facts := w.shared.get()
		if call.Call == "" || facts.owner == nil || facts.owner.called(ctx, facts.archive) {
			continue
		}
		if time.Since(warnedAt) >= warnEvery {
			const text = "another start waits for the backup: unless this is a deploy, stop it before you restart this program"
			w.log.Warn(text, zap.String("location", w.to.name()), zap.String("program", shortened(call.CallHost)))
			warnedAt = time.Now()
		}
	}
}

// answer looks at the roll once. It returns the call that it has answered, if any, and whether the roll
// may still be its own.
func (w *writer) answer(ctx context.Context, mine roll) (call roll, isMine bool) {
	facts := w.shared.get()
	reading, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	now, err := readRoll(reading, facts.archive, rollKey)
	switch {
	case err != nil: // a bucket that is down stops nobody
		return roll{}, true
	case now.Writer != mine.Writer:
		return roll{}, false
	case now.Call == "":
		return roll{}, true
	}

	// If two processes have had the lock of the store, the caller may be the rightful one.
	writing, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	if facts.began != nil && errors.Is(w.mustNotBeDeposed(writing, facts.began), errDeposed) {
		return roll{}, false
	}
	mine.Beat = uuid.NewString()
	mine.Heard = now.Call
	if mine.write(writing, facts.archive) != nil {
		return roll{}, true // the next look tries again
	}
	return now, true
}

// letGo stops answering.
func (w *writer) letGo() {
	if w.holder != nil {
		w.holder.stop()
		w.holder = nil
	}
}

// isDoubted reports whether the holder has found the roll lost, or another's.
func (w *writer) isDoubted() bool { return w.holder != nil && w.holder.doubted.Err() != nil }

// signOff spares the next newcomer its wait. A failure costs only that.
func (w *writer) signOff(ctx context.Context) {
	if w.holder == nil || w.isDoubted() || w.archive == nil || w.to.locks() {
		return
	}
	last := w.holder.mine
	w.letGo()
	last.Beat = uuid.NewString()
	last.Closed = true
	last.Heir = w.shared.get().heir

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), startTime) // a start may have run out of time
	defer cancel()
	_ = last.write(ctx, w.archive)
}

// untilDoubt returns a context that ends once the roll is no longer that of this process.
func (w *writer) untilDoubt(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	if w.holder == nil {
		return ctx, cancel
	}
	stop := context.AfterFunc(w.holder.doubted, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}
