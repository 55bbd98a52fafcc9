package lead

import (
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/merger"
)

// ProgressRecorded reports whether the newest record says that the sinks have everything up to its epoch, except those that fail since began.
// If not, it asks the coordinator for such a record, and to open no more epochs: with the events of other members, they would
// never end. An attempt that is open already may still seal one, which is then awaited as well.
func (l *Leading) ProgressRecorded(began time.Time) bool {
	done := true
	for _, o := range l.lagging(l.newest.Load()) {
		f := o.failure.Load()
		done = done && f != nil && (f.stuck || time.Since(began) > sinkTime && time.Since(f.since) > sinkTime)
	}
	if !done && l.coordinator.Leads() {
		l.coordinator.TellLocal(conclude{})
	}
	return done
}

// sinkTime is how long a closing instance waits for a sink that fails each time.
const sinkTime = 5 * time.Second

// lagging lists the outputs whose sinks do not have everything up to the epoch of a record; none if another instance passes messages on.
func (l *Leading) lagging(k *local.Known) (all []*outlet) {
	if !l.coordinator.Leads() && (len(k.Rec.Assignment.Members) > 1 || !k.Ours) {
		return nil
	}
	var outlets []*outlet // none before a leadership has begun
	if r := l.current.Load(); r != nil && r.outlets.Load() != nil {
		outlets = *r.outlets.Load()
	}
	for _, o := range k.Rec.Outputs {
		if o.Epoch == k.Rec.Epoch {
			continue
		}
		late := &outlet{Outlet: merger.Outlet{Name: o.Name}}
		if i := slices.IndexFunc(outlets, func(x *outlet) bool { return x.Name == o.Name }); i >= 0 {
			late = outlets[i]
		}
		all = append(all, late)
	}
	return all
}

// Left returns an error that names an output whose sink lacks a part of what is sealed; nil if there is none.
func (l *Leading) Left() error {
	k := l.newest.Load()
	all := l.lagging(k)
	if len(all) == 0 {
		return nil
	}
	err := fmt.Errorf("the sink of output %q does not have everything up to epoch %d; the store keeps the rest for it", all[0].Name, k.Rec.Epoch)
	if f := all[0].failure.Load(); f != nil {
		err = fmt.Errorf("%w: %w", err, f.last)
	}
	return err
}

// Describe adds to a status how far the sinks are. While another instance coordinates, the newest record says so.
func (l *Leading) Describe(rec *backend.Record, st *api.Status) {
	for _, o := range rec.Outputs {
		st.Outputs = append(st.Outputs, api.OutputStatus{Name: o.Name, Epoch: o.Epoch, Behind: int(rec.Seq - o.Seq)})
	}
	r := l.current.Load()
	if r == nil || r.outlets.Load() == nil {
		return
	}
	for _, x := range *r.outlets.Load() {
		i := slices.IndexFunc(st.Outputs, func(o api.OutputStatus) bool { return o.Name == x.Name })
		if i < 0 {
			continue
		}
		if st.Outputs[i].Messages = x.messages.Load(); x.told.Load() != nil {
			at := x.told.Load()
			st.Outputs[i].Epoch, st.Outputs[i].Behind = min(max(at.Epoch, st.Outputs[i].Epoch), rec.Epoch), int(rec.Seq-min(rec.Seq, at.Seq))
		}
	}
}
