package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/internal/record/repair"
	"github.com/sheaf-go/sheaf/vnode"
)

// Remember adds what a record shows to the incidents. The record old is the one that was known before; nil at the start.
func (e *Elastic) Remember(old *local.Known, rec *ledger.Record) {
	add := func(kind, instance, text string) {
		e.process.Problems().Past().Add(api.Incident{At: rec.Time, Kind: kind, Instance: instance, Text: text, Record: rec.Seq})
	}
	if old == nil {
		if tool, is := strings.CutPrefix(rec.Writer.Instance, "sheaf-"); is && rec.Writer != rec.Coordinator && !routine(tool) {
			add(local.IncidentRepair, "", fmt.Sprintf("sheaf %s has changed the store before this start", tool))
		}
		return
	}
	if old.Ours && old.Rec.Assignment.Version != rec.Assignment.Version { // before that, the members may be those of an earlier run
		e.memberChanges(old.Rec, rec, add)
	}
	if protocol.IsRollCall(rec) && old.Ours && rec.Writer != e.caller {
		e.caller = rec.Writer // it repeats its call
		text := "reaches the store, but not all members: open the network to and from " + rec.Writer.Address
		if rec.Writer.Address == noAddress {
			text = "has tried to open the store without cluster settings"
		}
		add(local.IncidentMember, rec.Writer.Instance, text)
	}
	for _, text := range repairs(old.Rec, rec) {
		add(local.IncidentRepair, "", text)
	}
}

// routine reports whether a command leaves states, sources and outputs as they are.
func routine(tool string) bool {
	return slices.Contains([]string{"backup", "fork", "gc", "pin", "unpin"}, tool)
}

func (e *Elastic) memberChanges(old, rec *ledger.Record, add func(kind, instance, text string)) {
	for i, m := range old.Assignment.Members {
		// The others have recorded this instance's own absence, at the record that began it. One that wakes up
		// may have missed that record, so an overview would list the incident twice.
		if slices.Contains(rec.Assignment.Members, m) || m == e.process.Self() {
			continue
		}
		owned, role := ownedBy(old.Assignment, i), ""
		if m == old.Coordinator && rec.Coordinator.Instance != m.Instance {
			role = ", and " + rec.Coordinator.Instance + " coordinates in its place"
		}
		switch listed := e.book.listed()[m.Instance]; {
		case rec.Assignment.Index(m.Instance) >= 0 && e.config.Static != nil:
			add(local.IncidentMember, m.Instance, "has restarted")
		case rec.Assignment.Index(m.Instance) >= 0: // one that closes leaves first
			add(local.IncidentFailover, m.Instance, "was lost, and has started again"+role)
		case e.signs.of(m).Aside && e.signs.of(m).fresh():
			add(local.IncidentMember, m.Instance, "has stepped aside, since it is slow"+role)
		case owned == 0 || listed.Leaving && listed.Incarnation == m.Incarnation:
			add(local.IncidentMember, m.Instance, "has left"+role)
		case e.config.Static != nil:
			add(local.IncidentFailover, m.Instance, fmt.Sprintf("is gone: its %d vnodes wait for it", owned))
		default:
			add(local.IncidentFailover, m.Instance, fmt.Sprintf("was lost: the others take its %d vnodes%s", owned, role))
		}
	}
	for _, m := range rec.Assignment.Members {
		if old.Assignment.Index(m.Instance) < 0 {
			add(local.IncidentMember, m.Instance, "has joined")
		}
	}
}

func ownedBy(a vnode.Assignment, member int) (n int) {
	for _, owner := range a.Owners {
		if owner == member {
			n++
		}
	}
	return n
}

// repairs describes what an operator has changed from one record to a later one.
func repairs(old, rec *ledger.Record) (all []string) {
	if rec.Repaired > old.Repaired {
		all = sourceRepairs(old, rec)
	}
	for _, s := range rec.SkippedMessages {
		if !slices.Contains(old.SkippedMessages, s) {
			all = append(all, fmt.Sprintf("messages of output %q in epochs %d to %d are skipped", s.Output, s.First, s.Last))
		}
	}
	for _, o := range old.Outputs {
		switch now := parcel.OutputOf(rec, o.Name); {
		case now == nil:
			all = append(all, fmt.Sprintf("output %q is dropped", o.Name))
		case now.Rewound > o.Rewound:
			all = append(all, fmt.Sprintf("output %q is sent again after epoch %d", o.Name, now.Epoch))
		}
	}
	return all
}

func sourceRepairs(old, rec *ledger.Record) (all []string) {
	for _, s := range rec.Skips {
		if !slices.Contains(old.Skips, s) {
			all = append(all, repair.NameSkipped(s.Source, s.Position)+" is skipped")
		}
	}
	for _, c := range old.Cuts {
		switch now, known := rec.CutOf(c.Source); {
		case !known:
			all = append(all, fmt.Sprintf("source %q is forgotten at %s",
				layout.ShortName(c.Source), layout.NameCut(c.Source, c.At)))
		case c.Ended && !now.Ended:
			all = append(all, fmt.Sprintf("source %q is reopened", c.Source))
		}
	}
	if rec.Clock < old.Clock {
		all = append(all, "the time is set back to "+rec.Clock.Time().UTC().Format(time.RFC3339))
	}
	if all == nil {
		all = append(all, "a source is repaired")
	}
	return all
}
