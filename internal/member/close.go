package member

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// Close ends the calls and the engine, and then waits until the store is closed.
func (m *member) Close(ctx context.Context) error {
	defer context.AfterFunc(ctx, m.backup.Cancel)() // its last copy must not outlast ctx
	m.backup.Within(ctx)
	m.stopCalls(ctx)
	m.deliverSent(ctx)
	err := errkind.MarkMayCount(m.Instance.Close(ctx))
	select {
	case <-m.Done():
		m.watching.Wait()
		err = errors.Join(cmp.Or(err, errkind.MarkMayCount(m.lostSent())), m.TakeRejected(), errkind.MarkMayCount(m.freed))
		if m.callRunner != nil {
			err = errors.Join(err, errkind.MarkMayCount(m.callRunner.Wait(ctx)))
		}
		return err
	default:
		return err // another call is closing the instance, or the instance ends later
	}
}

// stopCalls precedes the close of the engine. It may run several times, also at once.
func (m *member) stopCalls(ctx context.Context) {
	if m.callRunner != nil {
		m.callRunner.OperatorAPI().Worker().Drain(ctx) // it may take hours, so the budget of records still holds
		m.Closing()
		m.callRunner.Stop(ctx)
		if m.callRunner.HasRetried() {
			m.ExpectLines()
		}
	}
}

// hintTime is how long a closing instance tries to write the hint that names the newest record.
const hintTime = 5 * time.Second

// watch closes the store once the instance has ended, after Close or for another reason.
func (m *member) watch() {
	<-m.Done()
	for _, mirror := range m.mirrors.All() {
		_ = mirror.Close() // it is only a copy
	}
	lacking := m.backup.Close(errors.Is(m.Err(), api.ErrClosed)) // first, since it reads the store
	hint, cancel := context.WithTimeout(context.Background(), hintTime)
	defer cancel()
	m.freed = m.journal.Close(hint, errors.Is(m.Err(), api.ErrClosed))
	_ = m.ledger.Close(hint) // a failure loses only the hint
	m.lease.release()
	m.freed = errors.Join(m.freed, lacking, m.feeds.Close())
	if !m.feeding || !m.inMemory() { // a reader may go on, and the garbage collector frees the memory
		m.freed = errors.Join(m.freed, m.store.Close())
	}
}
