package view

import (
	"bytes"
	"context"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/entities/landing"
	"github.com/sheaf-go/sheaf/vnode"
)

// A draft begins to count with the commit of its root, in an epoch that may not change its own entity; see package
// landing. So the loader keeps the stored states of such entities, and reads them again for each record. They are
// few: a draft mostly lasts for some epochs at most.

// setAside keeps the newest entry of an entity if that has a draft, and reports whether it has.
func (p *progress[K]) setAside(e vnode.Entry) bool {
	if !landing.HasDraft(e.Value) {
		delete(p.drafted, string(e.Key))
		return false
	}
	if p.drafted == nil {
		p.drafted = map[string][]byte{}
	}
	p.drafted[string(e.Key)] = bytes.Clone(e.Value) // or it would keep its whole delta in memory
	return true
}

// showDrafts puts the entities that were set aside into the table. All vnodes are at the epoch of the record.
func (l *loader[K, S]) showDrafts(ctx context.Context) error {
	hasDrafts := func(p progress[K]) bool { return len(p.drafted) > 0 }
	if l.draftsAt == l.record || !slices.ContainsFunc(l.vnodes, hasDrafts) {
		return nil
	}
	l.table = slices.Clone(l.table) // a snapshot may have it
	epoch := landing.In(l.objects, l.record)
	for v := range l.vnodes {
		if err := l.showDraftsOf(ctx, epoch, &l.vnodes[v], &l.table[v]); err != nil {
			return err
		}
	}
	l.draftsAt = l.record
	return nil
}

func (l *loader[K, S]) showDraftsOf(
	ctx context.Context, epoch *landing.Epoch, p *progress[K], into *shard[K, S],
) (err error) {
	defer safely.Recover(ownCode, &err)
	var slots []slot[K, S]
	for key, stored := range p.drafted {
		shown, err := epoch.State(ctx, key, stored, nil) // a view shows no rows
		if err != nil {
			return err
		}
		x, changed, err := l.read(vnode.Entry{Key: []byte(key), Value: shown}, into, &p.unfiltered)
		if err != nil {
			return l.errState(x.key, err)
		}
		if changed {
			slots = append(slots, x)
		}
	}
	*into = into.with(slots)
	return nil
}
