// Package findings says what needs an operator's attention in a cluster, and what to do. The page and sheaf status show the same list.
package findings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// Finding is a problem of a member, or something else that is worth a look.
type Finding struct {
	Instance string
	Kind     string // an [api.ProblemKind], [KindHotKey] or [KindRejected]
	Title    string
	Detail   string
	Lasts    time.Duration // 0 if that is not known
	Advice   string
	Grave    bool // work stands or is at risk

	// Cause is a number that the findings of one cause share. The first of them says most about it.
	Cause int
	// Failover names the lost member, if this only waits for its failover to settle.
	Failover string `json:",omitempty"`
	// Listed names the groups in the list of what is stuck that tell the same: their sort, and for calls
	// also their type, as in "call Trip.hotel".
	Listed string `json:",omitempty"`
}

// The kinds of findings that are no problems.
const (
	KindHotKey   = "hot key"
	KindRejected = "rejected"
)

// A key is hot from this share of a member's events on, and from this rate. deploy/alerts.yml has the same numbers.
const (
	hotShare = 0.25
	hotRate  = 1000
)

// Kinds returns all kinds of problems, causes before their effects.
func Kinds() []api.ProblemKind {
	return []api.ProblemKind{
		api.ProblemStore, api.ProblemDisk, api.ProblemBlocked, api.ProblemPanic, api.ProblemKept, api.ProblemSink,
		api.ProblemCall,
		api.ProblemCommand, api.ProblemSource, api.ProblemPipeline, api.ProblemCertificate,
		api.ProblemMember, api.ProblemTime, api.ProblemSlow, api.ProblemLag, api.ProblemLoop, api.ProblemMemory, api.ProblemSeal, api.ProblemWaiting,
		api.ProblemBackup, api.ProblemErase, api.ProblemMirror, api.ProblemLetters, api.ProblemAdvice,
	}
}

const (
	adviceForDisk = "Free space on the disk of state.cache_dir, or restart the member with another one. " +
		"It reads from the store meanwhile, and nothing is lost."
	adviceForBackup = "Check the server, credentials and free space of state.backup, or do what the warning says. " +
		"No reply waits for the backup, and it catches up by itself. Until then, this disk has the only copy."
	adviceForCalls = "Fix what the entities call, or end a pause with sheaf resume-calls. The calls wait in their " +
		"entities. sheaf pending lists them, and sheaf fail-pending ends one."
	adviceForPipeline = "Fix the actors that send the messages, or their log. An inlet demands what it misses, " +
		"and continues by itself. Dropped messages are lost, and shown for ten minutes. " +
		"To lose none at a bridge, wait for its replies."
	adviceForKept = "Deploy a fix: the work is then applied in its order, and other keys go on meanwhile, " +
		"unless the app has TimeOf and Sends: then its watermark waits too. " +
		"sheaf pending lists it, and sheaf drop-pending ends it."
	adviceForLetters = "Nothing waits for these. sheaf pending lists them, sheaf send gives them to the program again, " +
		"and sheaf drop-pending ends them. To get them in an output, set App.RejectTo."
	adviceForLoop = "Fix the update that multiplies events, or raise Config.SendBytes. " +
		"The rejected events are dead letters."
	adviceForCommands = "Deploy a program that lists the command, or whose method is fixed: one that waits is tried " +
		"again. sheaf pending lists those, and sheaf fail-pending ends one. To handle a refusal, add a method Refused."
)

// Advice says what to do about a kind of problem.
func Advice(kind api.ProblemKind) string {
	return map[api.ProblemKind]string{
		api.ProblemStore: "Keep the members running, and check the store's server, credentials and free space. " +
			"Commits continue by themselves.",
		api.ProblemDisk: adviceForDisk,
		api.ProblemSink: "Fix the sink: its messages wait in the store, and checkpoints continue. " +
			"Skip a message that it can never take with sheaf skip-output.",
		api.ProblemLag: "Make the sink faster, or let it take the messages of many checkpoints in a call. " +
			"Its messages wait in the store, up to Config.BacklogBytes.",
		api.ProblemCall:    adviceForCalls,
		api.ProblemCommand: adviceForCommands,
		api.ProblemSource: "Fix the source: it is opened again by itself, and the others continue. " +
			"Skip an event that it cannot read with sheaf skip-event.",
		api.ProblemPipeline: adviceForPipeline,
		api.ProblemBlocked: "No checkpoint is committed until the call returns. " +
			"Skip its event with sheaf skip-event, or fix the function and restart the member.",
		api.ProblemSlow: "Make the update of the key that is named faster, or split the key. " +
			"Its sources wait for it, and checkpoints continue.",
		api.ProblemPanic:   "Fix the function; the log has the stack. An event that panics again waits for the fix.",
		api.ProblemKept:    adviceForKept,
		api.ProblemLetters: adviceForLetters,
		api.ProblemTime:    "Mend, attach or forget what holds the time. If that is ahead, run sheaf set-time-back.",
		api.ProblemLoop:    adviceForLoop,
		api.ProblemMember: "Start the member that is named, or give it the settings and the release of the " +
			"others. A dynamic cluster continues without it.",
		api.ProblemCertificate: "Replace the certificate's files. They are read again without a restart.",
		api.ProblemMemory:      "Raise GOMEMLIMIT and the memory of the machine, add members, or bound the states in memory with state.memory.",
		api.ProblemBackup:      adviceForBackup,
		api.ProblemErase:       "Remove the obstacle that is named. Erasing then continues by itself.",
		api.ProblemMirror:      "Do what the member's log says, or mend the mirror's database or disk. Only queries wait.",
		api.ProblemAdvice:      "Nothing waits for this. Do what the member's log says; the warning ends after ten minutes.",
		api.ProblemSeal: "Look for the cause among the other warnings. If there is none, " +
			"checkpoints are too slow: add members, or raise Config.SealTimeout.",
		api.ProblemWaiting: "Look for the cause among the other warnings. If there is none, " +
			"events come faster than they are committed.",
	}[kind]
}

// In returns the findings of an overview, causes before their effects.
func In(o api.Overview) []Finding {
	all := []Finding{}
	for _, m := range o.Members {
		add := func(f Finding) {
			f.Instance = m.Instance
			all = append(all, f)
		}
		if m.Silent != "" {
			add(Finding{Kind: string(api.ProblemMember), Title: "does not answer", Detail: m.Silent, Advice: Advice(api.ProblemMember), Grave: true})
		}
		for _, p := range m.Status.Problems {
			add(Finding{
				Kind: string(p.Kind), Title: p.Doing, Detail: p.Err.Error(),
				Lasts: max(0, m.At.Sub(p.Since)), Advice: AdviceFor(p),
				Grave: p.Kind != api.ProblemAdvice && p.Kind != api.ProblemLetters,
			})
		}
		if load := m.Status.Load; load.Hottest > hotShare && load.Rate > hotRate && len(m.HotKeys) > 0 {
			k := m.HotKeys[0]
			add(Finding{
				Kind: KindHotKey, Title: k.Key,
				Detail: fmt.Sprintf("about %.0f%% of this member's events, %.0f a second, in vnode %d",
					100*load.Hottest, k.Rate, k.Vnode),
				Advice: "One key runs on one processor. If that limits the throughput, split the key, or combine its events before they are sent.",
			})
		}
		if r := m.Status.Rejected; r.Count > 0 {
			newest, isInlet := layout.NameMessage(r.Origin, r.Position)
			if !isInlet {
				newest = fmt.Sprintf("position %d of %s", r.Position, r.Origin)
			}
			add(Finding{
				Kind: KindRejected, Title: fmt.Sprintf("%d events changed nothing", r.Count),
				Detail: fmt.Sprintf("the newest is %s: %s", newest, r.Reason),
				Advice: "Fix the events or the update. sheaf pending lists those that the store keeps.",
			})
		}
	}
	rank := func(f Finding) uint { return uint(slices.Index(Kinds(), api.ProblemKind(f.Kind))) } // other kinds come last
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(rank(a), rank(b)) })
	relate(all, o)
	return all
}
