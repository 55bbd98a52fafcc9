//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/testkit/disktest"
)

// journals makes each app one process on a local disk, mostly with a journal of either mode. Its power
// fails again and again, a sync may fail or hang, files may vanish or find no room, and a second
// process may get the lock too.
// Meanwhile callers ask what the keys hold, and no later answer may have less (I22).
var journals = feature{"journal", func(r *pipeline) {
	r.journals = true
	r.first.goLocal()
}}

// localDisk is that of an app with a journal.
type localDisk struct {
	*disktest.Journal
	dir   string       // only for the lock, since a hook replaces the store
	slow  atomic.Int64 // most time of a sync
	calm  atomic.Bool  // no caller crashes its process
	moved atomic.Bool  // files of the journal may be missing
	mu    sync.Mutex   // guards shown
	shown map[shownKey]answer
}

// shownKey names a key between two times that its app has gone back.
type shownKey struct {
	key     string
	returns int32
}

func (c *cluster) goLocal() {
	c.members, c.elastic = c.members[:1], false
	c.local = &localDisk{Journal: disktest.NewJournal(c.seed), dir: filepath.Join(c.folder, c.label+c.members[0]), shown: map[shownKey]answer{}}
	c.local.slow.Store(int64(oneOf(c.plan, 100*time.Microsecond, 3*time.Millisecond, 30*time.Millisecond)))
}

// equip gives a new process its store and its disk. Some have no setting, and only replay.
func (d *localDisk) equip(p *process) {
	if d == nil {
		return
	}
	state := backend.Local(d.dir)
	state.InstanceID, state.VnodeCapacity, state.Cluster.Limits = p.id, p.c.vnodes, p.c.limits
	mode := p.c.draw(8)
	state.Journal, state.FastReplies = mode >= 4, mode >= 1 && mode <= 4
	if state.FastReplies && !state.Journal {
		p.c.count("starts with backend.Disk", 1)
	}
	p.cfg.State = state
	p.journal = d.Mount(func() { p.c.pause(p.ctx, time.Duration(d.slow.Load())) })
}

// reader returns the journal for a command or a view; nil if there is none.
func (d *localDisk) reader() journal.Disk {
	if d == nil {
		return nil
	}
	return d.Mount(nil)
}

func (d *localDisk) within(ctx context.Context) context.Context {
	if d == nil {
		return ctx
	}
	return storehook.WithJournal(ctx, d.reader())
}

// producing is an instance with any type of states.
type producing[E any] interface {
	instance
	Producer(ctx context.Context, name string) (*sheaf.Producer[string, E], error)
}

// peek starts the callers of a process. Some of them crash it, right after an answer or while they wait for one.
func peek[E any](
	j *job, in producing[E], ask func(context.Context, *sheaf.Producer[string, E]) (string, answer, error),
) {
	if j.local == nil || j.trial {
		return
	}
	returns, last := j.returns.Load(), j.draw(150)
	for caller := range 2 {
		j.keepTrying("peek", func() error {
			name := fmt.Sprint("peek", caller)
			producer, err := in.Producer(j.p.ctx, name)
			for n := 0; err == nil && !j.isHealed(); n++ {
				j.pause(j.p.ctx, time.Duration(1+n%10*n/4)*3*time.Millisecond)
				if n == last && !j.local.calm.Load() {
					j.count("crashes beside callers", 1)
					time.AfterFunc(time.Duration(j.draw(int(min(j.local.slow.Load(), int64(30*time.Millisecond))))), j.p.crash)
				}
				err = j.checkAnswer(returns, func() (string, answer, error) { return ask(j.p.ctx, producer) })
				if denies(err) {
					j.checkTaken(in.Status(), name, uint64(n+1), err)
				}
			}
			if err != nil {
				return err
			}
			return j.sealing(producer.Close(j.p.ctx))
		})
	}
}

// checkAnswer compares an answer with the newest that was given before the question.
func (j *job) checkAnswer(returns int32, ask func() (string, answer, error)) error {
	d := j.local
	d.mu.Lock()
	before := maps.Clone(d.shown)
	d.mu.Unlock()
	key, got, err := ask()
	if errors.Is(err, sheaf.ErrAnswerLost) { // one process loses none, even if a vnode restarts
		j.failf("%s: %v", j.p.name, err)
	}
	if err != nil {
		return err
	}
	j.count("answers beside a journal", 1)
	of := shownKey{key, returns}
	if had := before[of]; got.Tally.Count < had.Tally.Count || got.Tally.Count == had.Tally.Count && got != had {
		j.failf("%s: key %s was answered with %+v, and now with %+v", j.p.name, key, had, got)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if got.Tally.Count > d.shown[of].Tally.Count {
		d.shown[of] = got
	}
	return nil
}

// askTally asks what a key holds. Some of these keys do not exist, and are in other vnodes.
func (j *job) askTally(ctx context.Context, p *sheaf.Producer[string, fact]) (string, answer, error) {
	key := fmt.Sprint(tallies.name, "/", j.draw(2*keysPerKind))
	got, err := sheaf.Ask[answer](ctx, p, fact{Key: key, Peeks: true})
	return key, got, err
}

func show(t *sheaf.Turn, s *holding) error {
	if sheaf.Answer(t, answer{s.Tally, s.Drawn}); !t.Existed() {
		t.Delete()
	}
	return nil
}

// showStock and showOrder ask what an entity holds.
type (
	showStock struct{}
	showOrder struct{}
)

func (showStock) Answer(_ *entity.Turn, s *Stock) (answer, error) {
	return answer{Tally: s.Reserved}, nil
}

func (showOrder) Answer(_ *entity.Turn, o *Order) (answer, error) {
	return answer{tally{Count: uint64(o.Reserved)}, o.Try}, nil
}

func (c *clerk) askEntity(ctx context.Context, p *sheaf.Producer[string, entity.Event]) (string, answer, error) {
	id := fmt.Sprint(c.draw(len(c.r.orders) + 1))
	if c.draw(3) == 0 {
		got, err := entity.Ask(ctx, p, id, showStock{})
		return entity.Key[Stock](id), got, err
	}
	got, err := entity.Ask(ctx, p, id, showOrder{})
	return entity.Key[Order](id), got, err
}

// strandReader comes before an app goes back. In half of the schedules, the app that follows it answers for a while without an epoch, and crashes.
// So only its notes have messages which the feed then loses. The result starts it again.
func (s *stage) strandReader() (start func()) {
	reader := s.r.second
	if s.local == nil || !s.feeds() || reader.stopped || s.seed%2 == 0 {
		return func() {}
	}
	s.tracef("STRAND %s", reader.name)
	reader.stopAll(func(p *process) {
		p.store.Crash()
		s.r.change(func() { s.r.released = min(s.r.released+10, 100) })
		<-time.After(time.Second)
		p.crash()
	})
	return reader.startAll
}

// isStranded reports whether an error says that an app can seal nothing until it goes back, since its notes have messages that the feed has lost.
func isStranded(err error) bool {
	unread, is := errors.AsType[*sheaf.UnreadError](err)
	if !is {
		return false
	}
	stopped, is := errors.AsType[*sheaf.FeedError](unread.Err)
	return is && stopped.Undone
}

// awaitSealedJournal waits until the program has sealed its notes. If its status says that it is stranded, the operator follows that advice.
func (s *stage) awaitSealedJournal() {
	s.throughAMember("the journal is sealed", func(ctx context.Context, j *job) error {
		err := s.sealing(j.p.instance().Flush(ctx))
		if slices.ContainsFunc(complaints[error](s), isStranded) {
			s.count("stranded readers mended for a command", 1)
			s.r.mendFeed()
		}
		return err
	})
}

// sealJournal starts the program of an app that is stopped once, and closes it.
func (s *stage) sealJournal() {
	s.count("journals sealed as advised", 1)
	s.startAll()
	s.awaitSealedJournal()
	s.stopAll((*process).terminate)
}
