//go:build slow

package stores_test

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedMarketContinues covers what format 11 has added to entities: transactions that wait, steps that are in
// doubt or have no word, the versions of commands, presences, calls on workers, the clock and the credentials of
// idempotency keys, times with a zone, automatic savepoints, and a mirror in SQLite.
//
// The model is the errands with their replies, [marketInTheEnd] and [marketCallsInTheEnd]. Each call must keep its
// id. A later release may begin an undecided transaction anew, but must end it as the model says.
func TestReleasedMarketContinues(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, onDisk} {
		releasetest.Script{
			Name:  "market-" + string(s),
			Since: "v0.9.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeMarket(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, _ string) {
				s.afterEachDisaster(t, dir, func(t *testing.T, d disaster, c sheaf.Config) {
					m := openMarket(t.Context(), t, c, loadSupplier(t, dir))
					m.finishMarket(s.hasJournal() && d != crash)
					wantOnlyTheSchedule(t, c.State.Path)
					if d == crash {
						m.wantSavepointForAWeek(c, s)
					}
				})
				atRestart(t, "early backup", func(t *testing.T) { repeatAfterEarlyRestore(t, dir) })
			},
		}.Run(t)
	}
}

func dealing(name string, legs ...leg) errand {
	return errand{name, entity.Asking(deskOf(name), dealOf(name, legs...)), "closed " + name}
}

// holding keeps the bench "held for" a part until the restart.
func holding(part string) errand {
	return errand{"hold " + part, entity.Asking("held for "+part, buyOne(part)), "bought " + strings.ToUpper(part)}
}

// firstMarketErrands are those of version 1. The last is only in its journal, if the store has one.
func firstMarketErrands() []errand {
	return []errand{
		{"old screen", entity.Asking("began before", screen{"old"}), "got OLD, screened: false"},
		{"forward", entity.Asking("attends", forward{"notified"}), "forwarded"}, // its timer leaves during the hold
		{"attend", entity.Asking("attends", attend{}), "heard: saw news within 1h0m0s"},
		{"dictate", entity.Asking("dictates", dictate{}), "dictating"}, // version 2 inherits its call
		dealing("first", leg{To: "payer"}, leg{To: "doomed"}),
	}
}

// sealedMarketErrands are in the epochs of each store. The comments name what each leaves at the crash.
func sealedMarketErrands() []errand {
	unwanted := dealOf("unwanted", leg{To: "seller"}, leg{To: "held for nut", Twist: refuses})
	signed := deal{Name: "signed", Legs: []leg{{To: "signer"}}, After: "signature"}
	return []errand{
		// A root waits for a participant, whose own step is queued. The drafts so far have effects of each sort, and
		// one lies below a step that was refused.
		holding("bolt"),
		{"arm", entity.Asking("armed", arm{dueLate}), "armed"},
		dealing("waits",
			leg{To: "payer", Twist: adorns}, leg{To: "armed", Twist: disarms}, leg{To: "doomed", Twist: deletes},
			leg{To: "declines", Next: "rolled back", Twist: declines}, leg{To: "broker", Next: "payer"},
			leg{To: "waiting broker", Next: "held for bolt"}),

		// This root has stepped back for the queue of its draft. It has a reservation, and its timer is spared.
		holding("gear"),
		{"arm soon", entity.Asking("spared", arm{30 * time.Second}), "armed"},
		dealing("stalls", leg{To: "spared", Twist: disarms}, leg{To: "held for gear"}),
		{"contend", entity.Asking("spared", buyOne("stocked tea")), "bought STOCKED TEA"},

		// A root is the step of a command with an undoing, and will be refused. Another waits for a signal.
		holding("nut"),
		{"purchase", entity.Asking("buyer", purchase{unwanted}), ""},
		{"signed", entity.Asking(deskOf("signed"), signed), "closed signed"},

		// Two roots share a bench that they have only read.
		holding("pin"),
		{"audit", entity.Asking("auditor", audit{[]string{"audited", "held for pin"}}), "audited [0 1]"},
		{"audit too", entity.Asking("other auditor", audit{[]string{"audited", "held for pin"}}), "audited [0 1]"},

		{"insist", entity.Asking("insists", insist{}), "paid PAYOUT"},
		{"dispute", entity.Asking("disputes", dispute{}), "in doubt: true"},
		{"repent", entity.Asking("repents", repent{}), ""},
		{"blunder", entity.Asking("blunders", blunder{}), "borrowed"},
		{"new screen", entity.Asking("began since", screen{"new"}), "got NEW, screened: true"},

		// A step that must only read is queued, and so is a last step.
		holding("cog"),
		{"consult", entity.Asking("reads", consult{"held for pin", "told"}), "consulted 1 lines"},
		{"consult last", entity.Asking("tells", consult{"nobody", "held for cog"}), "consulted 0 lines"},
	}
}

// lastMarketErrands are only in the journal, if the store has one. The drafts have no time to step back.
func lastMarketErrands() []errand {
	return []errand{
		holding("rivet"),
		dealing("ahead", leg{To: "contested"}, leg{To: "held for rivet"}),
		dealing("behind", leg{To: "neighbour"}, leg{To: "contested"}),
		dealing("last", leg{To: "last payer"}, leg{To: "last payee"}),
	}
}

// marketInTheEnd returns the lines of each bench that has any.
func marketInTheEnd() map[string]string {
	const disarmed = "disarmed 09:00 +02:00: true, true"
	return map[string]string{
		"desk of first": "closed first",
		"began before":  "got OLD, screened: false",
		"began since":   "got NEW, screened: true",
		"dictates":      "drafted in minute 0; drafted in minute 1; drafted in minute 10; wrote MEMO",

		"desk of waits":  "closed waits",
		"payer":          "booked first; booked waits; booked waits via broker; round in minute 15; rang 09:00 +02:00",
		"witness":        "booked waits",
		"armed":          "booked waits; " + disarmed,
		"broker":         "booked waits",
		"waiting broker": "booked waits",
		"held for bolt":  "bought BOLT; booked waits via waiting broker",

		"desk of stalls": "closed stalls",
		"spared":         "bought STOCKED TEA; booked stalls; " + disarmed,
		"held for gear":  "bought GEAR; booked stalls",

		"held for nut":   "bought NUT",
		"desk of signed": "signature in minute 10; closed signed",
		"signer":         "booked signed",

		"desk of cracks": "closed cracks",
		"before a crack": "booked cracks",
		"cracked":        "booked cracks",

		"held for pin": "bought PIN",
		"insists":      "paid PAYOUT",
		"disputes":     "in doubt: true",
		"gate":         "lent; lent; opened in minute 10; entered; undone last in minute 10",
		"blunders":     "borrowed",
		"lender":       "lent; lent",
		"notified":     "sent in minute 0; timed in minute 1",
		"attends":      "forwarded; heard: saw news within 1h0m0s",
		"attended":     "news in minute 10; saw news within 1h0m0s",
		"reads":        "consulted 1 lines",
		"told":         "told in minute 10",
		"tells":        "consulted 0 lines",
		"held for cog": "bought COG; told in minute 10",

		"lobby":        "ann came; bob came; ann left as ann in minute 10; bob left as bob in minute 12",
		"held for key": "cy came; bought KEY; cy left as cy in minute 10",
		"forgetful":    "lent",
		"guarded":      "lent",

		"desk of ahead":  "closed ahead",
		"desk of behind": "closed behind",
		"held for rivet": "bought RIVET; booked ahead",
		"neighbour":      "booked behind",
		"contested":      "booked ahead; booked behind",
		"desk of last":   "closed last",
		"last payer":     "booked last",
		"last payee":     "booked last",
	}
}

// marketCallsInTheEnd returns all that the supplier has served, each once.
func marketCallsInTheEnd(chargeID string) []string {
	return []string{
		"bolt", "gear", "nut", "pin", "cog", "rivet", "key", "memo", "payout", "stocked tea",
		"old", "new", "stocked screening of new", "stocked charge", "void of " + chargeID,
		"first at payer", "first at doomed",
		"waits at payer", "waits at witness", "waits at armed", "waits at doomed", "waits at broker",
		"waits at waiting broker", "waits via broker at payer", "waits via waiting broker at held for bolt",
		"stalls at spared", "stalls at held for gear", "signed at signer",
		"cracks at before a crack", "cracks at cracked",
		"ahead at contested", "ahead at held for rivet", "behind at neighbour", "behind at contested",
		"last at last payer", "last at last payee",
	}
}

// marketCallsInVain returns the calls that the supplier has seen, and never serves.
func marketCallsInVain() []string {
	return []string{"cancelled by armed", "cancelled by spared", "cheque"}
}

// trader runs a program of the market.
type trader struct {
	foreman
	outside *supplier
	readers *sink[string] // of the gazette
}

func openMarket(ctx context.Context, t *testing.T, c sheaf.Config, outside *supplier) trader {
	return trader{foreman{t: t}, outside, new(sink[string])}.open(ctx, c)
}

// open starts a further program with the same supplier and readers.
func (m trader) open(ctx context.Context, c sheaf.Config) trader {
	c.Log = zap.NewNop() // the faults, the doubts and a restore cause warnings
	in, err := sheaf.Open(ctx, c, marketApp(m.outside, m.readers))
	must(m.t, err)
	m.t.Cleanup(func() { releasetest.Crash(in) })
	m.in = in
	return m
}

// begin has little patience, so that the last errands end before any draft steps back.
func (m trader) begin(errands []errand) { m.beginWithin(time.Second/10, errands) }

// crashAfter gives some errands, which only the journal keeps if there is one, and ends the program.
func (m trader) crashAfter(last []errand, s setting, crashed *atomic.Bool) {
	m.awaitBackup()
	crashed.Store(s.hasJournal())
	m.begin(last)
	if !s.hasJournal() {
		m.awaitBackup()
	}
	crashed.Store(true)
	releasetest.Crash(m.in)
}

// writeMarket leaves the store with its mirror, its backups and the supplier's calls in dir.
func writeMarket(t *testing.T, dir string, s setting) {
	outside := newSupplier(t)
	c := s.continuedConfig(t, dir)

	ctx, crashed := crashable(t.Context())
	m := openMarket(ctx, t, c, outside)
	first := firstMarketErrands()
	m.begin(first[:len(first)-1])
	m.crashAfter(first[len(first)-1:], s, crashed)

	passUntil(secondVersion)
	ctx, crashed = crashable(t.Context())
	m = m.open(ctx, c)
	mirror := m.openMirror()
	m.seatGuests()
	m.leaveKeys()
	cracked := dealOf("cracks", leg{To: "before a crack"}, leg{To: "cracked", Twist: cracks})
	must(t, entity.Tell(ctx, m.in, "launcher", launch{Deal: cracked}))
	m.begin(sealedMarketErrands())
	passUntil(secondVersion + 45*time.Second)

	// The mirror lacks the last errands, and is left as a killed process leaves it.
	m.wantMirrorWithoutDrafts(mirror)
	restoreMirror := keepFolder(t, filepath.Join(c.State.Path, mirrorFolder))
	m.crashAfter(lastMarketErrands(), s, crashed)
	restoreMirror()
	outside.save(dir)
	s.backUpOnce(t, dir)

	wantMarketOfEveryKind(t, dir, s)
}

// finishMarket gives the signals, lets all deadlines pass, checks the results, and closes.
func (m trader) finishMarket(lacksJournal bool) {
	t := m.t
	mirror := m.openMirror()
	bob := m.resumeGuest()
	m.wantKeys()
	if lacksJournal {
		m.begin(lastMarketErrands())
	}
	for id, text := range map[string]string{deskOf("signed"): "signature", "gate": "opened", "attended": "news"} {
		must(t, entity.Tell(t.Context(), m.in, id, jot{text}))
	}
	passUntil(restart + 2*time.Minute)
	must(t, bob.Leave(t.Context()))
	passUntil(dueLate + 3*time.Minute)

	// The states come first, since a repeated question would make up for a lost command.
	wantMarket(t, "the market", m.benches())
	for _, e := range slices.Concat(firstMarketErrands(), sealedMarketErrands(), lastMarketErrands()) {
		reply, err := m.ask(e)
		if reply != e.reply || errors.Is(err, errHalted) != (e.reply == "") || errors.Is(err, entity.ErrInDoubt) {
			t.Errorf("%s: got %q and the error %v, want %q", e.id, reply, err, e.reply)
		}
	}
	wantMarket(t, "the market after the repeated questions", m.benches())
	m.outside.wantOpen(marketCallsInVain()...)
	m.outside.wantDelivered(marketCallsInTheEnd(m.outside.idOf("stocked charge")))
	if got, want := m.readers.all(), []string{"waits at payer"}; !slices.Equal(got, want) {
		t.Errorf("the gazette: got %q, want %q", got, want)
	}
	m.wantFinishedMirror(mirror)
	must(t, m.in.Close(t.Context()))
}

// benches returns the lines of each bench that has any, by its id.
func (m trader) benches() map[string]string {
	got := map[string]string{}
	for key, lines := range m.states() {
		if lines != "" {
			got[entity.ID(key)] = lines
		}
	}
	return got
}

func wantMarket(t *testing.T, what string, got map[string]string) {
	t.Helper()

	// The deal ahead may begin anew, or step back. Both orders are serial.
	if got["contested"] == "booked behind; booked ahead" {
		got["contested"] = "booked ahead; booked behind"
	}
	wantSame(t, what, got, marketInTheEnd())
}
