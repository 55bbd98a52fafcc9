package entity

import (
	"slices"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// farewell runs the method Leave of each presence, after a method that has deleted the entity.
type farewell struct{}

func (farewell) run(t *Turn, field unsafe.Pointer) error {
	role, guest := t.role, t.guest
	defer func() { t.role, t.guest = role, guest }()
	t.role = noSteps
	for _, timer := range t.owedLeaves() {
		c := commandOf(&timer, t.key)
		part, err := t.list.named(t.key, c.name)
		if err != nil {
			return &panicked{err}
		}
		leave, err := part.decode(t.key, c, t.host.Settings().Version)
		if err != nil {
			return &panicked{err}
		}
		if err := leave.run(t, field); err != nil {
			return err
		}
	}
	return nil
}

// owedLeaves returns a timer for each presence whose method Leave has yet to run, those of this turn included.
func (t *Turn) owedLeaves() []work.Item {
	t.rows.mu.Lock()
	defer t.rows.mu.Unlock()
	owed := slices.DeleteFunc(t.work.Guests(t.editRows), func(x work.Item) bool { return t.hasEnded(&x) })
	for i := range t.added {
		if x := &t.added[i]; x.head.Guest != "" {
			owed = append(owed, x.encoded())
		}
	}
	for i := range owed {
		owed[i] = owed[i].AsLeave(0)
	}
	return owed
}
