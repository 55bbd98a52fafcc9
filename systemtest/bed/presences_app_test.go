//go:build slow

package bed_test

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// The entities of a [hotel] are lounges. Each logs who joins and leaves, and one that is deleted first sends its log
// to the archive. So the final states tell the story of every presence.

type (
	loungeKinds struct{ Lounge *Lounge }

	// Lounge is the state of each entity.
	Lounge struct {
		Log      []loungeLine
		Editor   string         // the presence that has the lock
		Archived [][]loungeLine // the logs of deleted lounges; only in the archive
	}
	loungeLine struct {
		What     string
		Presence string
		Tab      string
		Edits    bool
		At       time.Time
	}
)

// What a line of a log says.
const (
	hasJoined = "joined"
	hasLeft   = "left"
	wasKicked = "kicked"
)

const loungeArchive = "archive"

var errLocked = errors.New("another presence has the lock")

func (l *Lounge) note(t *entity.Turn, what, presence string, visit patron) {
	l.Log = append(l.Log, loungeLine{what, presence, visit.Tab, visit.Edits, t.Now()})
}

// patron is the visit of a tab.
type patron struct {
	Revised
	Tab    string
	Edits  bool // it takes the lock
	HasBug bool // its Leave panics in the first release
}

func (v patron) Join(t *entity.Turn, l *Lounge) error {
	entity.Use[*reception](t).checkRevision(v)
	if v.Edits && l.Editor != "" {
		return errLocked
	}
	if v.Edits {
		l.Editor = t.Presence()
	}
	l.note(t, hasJoined, t.Presence(), v)
	return nil
}

func (v patron) Leave(t *entity.Turn, l *Lounge) {
	r := entity.Use[*reception](t)
	r.checkRevision(v)
	if v.HasBug && r.version == 0 {
		r.count("panics in Leave", 1)
		panic("the bug of a patron")
	}
	if l.Editor == t.Presence() {
		l.Editor = ""
	}
	l.note(t, hasLeft, t.Presence(), v)
}

// The commands.
type (
	kickPatron struct {
		Presence string
		Sleeps   time.Duration // afterwards
		Refuses  bool
	}
	ejectPatron struct { // kicks within a transaction
		Lounge, Presence string
		Refuses          bool
	}
	holdLounge   struct{ For time.Duration }
	deleteLounge struct{}
	archiveLog   struct{ Log []loungeLine }
)

func (c kickPatron) Apply(t *entity.Turn, l *Lounge) error {
	t.EndPresence(c.Presence)
	l.note(t, wasKicked, c.Presence, patron{})
	if c.Refuses {
		return errRefused
	}
	return holdLounge{c.Sleeps}.Apply(t, l)
}

func (ejectPatron) Atomic() {}

func (c ejectPatron) Apply(t *entity.Turn, _ *Lounge) error {
	if _, err := entity.TellStep(t, c.Lounge, kickPatron{Presence: c.Presence}).Wait(); err != nil {
		return err
	}
	if c.Refuses {
		return errRefused
	}
	return nil
}

func (c holdLounge) Apply(t *entity.Turn, _ *Lounge) error {
	if c.For == 0 {
		return nil
	}
	return t.Sleep(c.For)
}

func (deleteLounge) Apply(t *entity.Turn, l *Lounge) error {
	entity.Send(t, loungeArchive, archiveLog{slices.Clone(l.Log)})
	t.Delete()
	return nil
}

func (c archiveLog) Apply(_ *entity.Turn, l *Lounge) error {
	l.Archived = append(l.Archived, c.Log)
	return nil
}

// reception is the program of a process of a [hotel].
type reception struct {
	*job
	version  int
	revision Revised // of its visits
	lounges  *entity.Instance[loungeKinds]
}

func (r *reception) checkRevision(v patron) {
	if v.Revised != r.revision {
		r.trace.failf("a migration was missed or repeated: %+v in %s with %+v", v, r.p.name, r.revision)
	}
}

// open implements [program].
func (r *reception) open(ctx context.Context, cfg sheaf.Config) (_ instance, err error) {
	parts := []entity.Part{
		entity.Provide(r), entity.Joins[patron](),
		entity.Applies[kickPatron](), entity.Applies[ejectPatron](), entity.Applies[holdLounge](),
		entity.Applies[deleteLounge](), entity.Applies[archiveLog](),
	}
	for v := range r.revision.Revision {
		parts = append(parts, stepFrom[patron](v))
	}
	app := entity.NewApp[loungeKinds](r.name, parts...)
	drawShelves(&app, r.world)
	app.Version = r.version
	app.Errors = []error{errRefused, errLocked}
	if r.lounges, err = sheaf.Open(ctx, cfg, app); err != nil {
		return nil, err
	}
	return loungeInstance{r.lounges}, nil
}

// loungeInstance forgives Close the report of a kick that was refused after its caller had stopped waiting. It does not
// forgive that of a join, which has no such caller.
type loungeInstance struct {
	*entity.Instance[loungeKinds]
}

func (in loungeInstance) Close(ctx context.Context) error {
	err := in.Instance.Close(ctx)
	if errors.Is(err, errRefused) {
		return withoutRejections(err)
	}
	return err
}

// begin implements [program]. The tabs and the callers come from outside.
func (*reception) begin() {}

func receptionOf(p *process) *reception { return p.program.(*reception) }
