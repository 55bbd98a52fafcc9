package protocol_test

// mutation names a rule that a simulated shell breaks on purpose, to show that the oracle notices it. If two rules protect
// against the same fault, the mutation breaks both.
type mutation string

const (
	noMutation mutation = ""

	// A result goes to the sink as soon as all partials have arrived (I6).
	earlyEmit mutation = "emit before the seal"
	// A vnode applies every batch that it answers, at any position (I4).
	noPositions mutation = "events taken without their position"
	// A slice forgets its changes at a capture, which may never be sealed (I2).
	deltaSinceCapture mutation = "delta since the last capture instead of the last seal"
	// A producer treats applied events as sealed (I4).
	freedOnAck mutation = "history freed on ack instead of on seal"
	// All parts learn a record before its creation is known to have won (I1).
	toldEarly mutation = "told before the create is known"
	// The first barrier counts for all dealers (I5).
	unaligned mutation = "no cut check and no alignment"
	// A capture names the newest slice as its base, and a vnode continues although another state was sealed (I2).
	noActivations mutation = "no activations"
	// No writer follows the floors after a create, and no reader at the end of a search (I9).
	floorUnchecked mutation = "floor unchecked"
	// Every opening of a producer's name is generation 1, with positions from 0 (I4).
	noGenerations mutation = "no producer generations"
	// An append without an answer counts as failed, and another record is written in its place (I1).
	readBackFailed mutation = "read-back taken as failure"
	// A partial is found by its attempt alone, and may come from another activation (I6).
	unboundPartials mutation = "partials not bound to slices"
	// A slice drops its tombstones once they are sealed, although older slices may still hold the keys (I2).
	tombstonesDropped mutation = "tombstones dropped above the base"
	// A restored slice has no tombstones (I2).
	tombstonesUnread mutation = "tombstones not restored"
	// A capture replaces all slices above its beginning, even if no slice ends there (I2).
	reachUnchecked mutation = "captures that replace what they do not know"
	// A capture that replaces slices omits positions that have not changed since the newest of these (I4).
	positionsLeft mutation = "positions replaced and not written again"
	// A vnode counts a barrier although a batch before it is missing (I5).
	barrierAnywhere mutation = "barriers without a position"
	// The collector keeps only the segments that retained records name, and ignores pins (I9).
	pinsUnknown mutation = "collection that knows no pins"

	// The coordinator seals a segment that is in no object, and the record does not carry it (I9).
	bytesUnsent mutation = "reports without their bytes"
	// A record is deleted when the floor passes it, although a later one names a segment in it (I9).
	hostsCollected mutation = "hosts that go with the floor"
	// A fence is deleted like any record, and a coordinator still reads no floor after its own host (I1).
	fencesCollected mutation = "fences that go with the floor"
	// A coordinator reads no floor after any record of its own, although only a host is followed by a fence (I1).
	anyRecordTrusted mutation = "no floor after a record that is no host"

	// A report replaces the current incarnation, even if that is not the one that did not answer (I2).
	reportsUnchecked mutation = "reports without compare-and-swap"
	// A new process reports without calling the previous incarnation (I2).
	nobodyCalled mutation = "nobody is called before a report"
	// A vnode keeps the unsealed events of a source that has left the assignment (I5).
	unsealedKept mutation = "unsealed events of a source that has left"
	// A vnode takes a late batch of a dealer although another dealer reads one of its sources by now (I5).
	formerReader mutation = "late events of a former reader"
	// A vnode takes a batch although it does not know the newest seal that the dealer knows (I4).
	sealUnawaited mutation = "batches that wait for no seal"
	// A dealer reads on although the cut of its source has fallen (I4).
	fallenCutUnseen mutation = "a reader that does not see its cut fall"
	// A dealer begins a source although the record names another log for it (I4).
	anyLog mutation = "a reader of any log"
	// A dealer names a cut while it reads its events again after a repair (I14).
	cutWhileRedoing mutation = "cuts whose time is not known yet"
	// A vnode takes a batch of a lane although one before it is missing (I4).
	lanesWithGaps mutation = "lanes with gaps"
	// A round does not say after which positions it begins, so a later activation takes it too (I4).
	nothingAssumed mutation = "rounds that assume nothing"
	// A vnode counts a dealer's barrier although it has events after the cuts (I5).
	cutsUnchecked mutation = "barriers without their cuts"
	// A dealer reads on after its cuts while a barrier is still to be sent (I5).
	pastTheCut mutation = "events that pass a barrier"
	// Epochs wait for ever for a source without a reader (I15).
	readerAwaited mutation = "a reader that is awaited for ever"
	// A vnode keeps its unsealed events after a repair (I4).
	repairUnheeded mutation = "repairs that no vnode heeds"
	// A dealer names cuts below the positions that vnodes have told it, and the vnodes count its barrier (I5).
	aheadCounted mutation = "barriers counted beyond their cut"
	// An instance continues under a record that names another incarnation, and the seal compares only ids (I2).
	idsAlone mutation = "ids without incarnations"
	// An owner restores before a record names its incarnation (I2).
	restoredEarly mutation = "restored before in force"
	// A vnode continues although its instance no longer owns it (I2).
	othersAnswer mutation = "answers of those who own nothing"
	// A process acts on an answer before it knows the record that grants it (I5, I8).
	answersFirst mutation = "answers without their record"
	// An instance keeps a source that it does not read: its request may have been carried out after its answer (liveness).
	ownedUnread mutation = "a source that its owner does not read"
	// An instance does not ask a new coordinator to seal the changes that it captured for the previous one (liveness).
	termsUnnoticed mutation = "captures forgotten with their coordinator"
	// A coordinator does not notice that another has begun a term (I1).
	termUnended mutation = "a term that ends unheard"
	// A dealer asks for a vnode's position only once, although the question may be lost (liveness).
	askedOnce mutation = "a question that is not asked again"

	// An incarnation that was left out and joins again continues with its old state (I5).
	cameAgain mutation = "an incarnation that comes again as if it had never been gone"
	// A new coordinator does not begin a term (I1).
	sameTerm mutation = "a takeover without a term"
	// A producer is opened although its name was opened since the request was made, even by an earlier copy of the request (I4).
	openedAgain mutation = "openings that go by nothing"
	// The name of a connected process makes place for another (I4).
	openersUnseen mutation = "openers that nobody looks for"
	// A pin is made or dropped by any coordinator that receives the request, even in a later term (I8).
	pinnedAgain mutation = "pins of any term"
	// Any log that is offered under a source's name is read from the offset of the first one (I4).
	logsMixed mutation = "one name for several logs"
	// A coordinator that loses an append to another coordinator continues from that record (I1).
	lossTaken mutation = "a lost append that ends no term"

	// The messages of a capture count although an earlier one, with some of them, was sealed (I13).
	outboxAgain mutation = "outboxes that are not compared with the slice before"
	// The records that a dead sink lacks stay in the store (I15).
	nothingParked mutation = "messages that are never parked"
	// A parking counts although no record says yet that the sink has the epochs before it (I13).
	gapsParked mutation = "parkings that leave a gap"
	// The collector deletes every parcel that its record does not name, also one that the next record will (I9).
	parcelsSweptEarly mutation = "parcels that are collected before their record"
	// A newer program does not say that it cannot read the messages that wait (I15).
	misreadsUnsaid mutation = "other types of messages that nobody reports"

	// Each program says that it has the newest version of the app (I10).
	versionsHidden mutation = "programs that name another version"

	// A vnode runs the wake-ups that are due by its machine's clock (I14).
	ownClocks mutation = "wake-ups by the clock of the machine"
	// A vnode that has run wake-ups ahead of a seal goes on although the next attempt has an earlier time (I14).
	aheadKept mutation = "times ahead that outlast their attempt"
	// Its capture does not say how far it is ahead (I14).
	aheadUnsaid mutation = "times ahead that the coordinator does not hear"
	// The time of a barrier does not wait for the sources that nobody reads (I14).
	unreadPassed mutation = "barriers whose time passes unread sources"
	// A seal holds the time of the coordinator's machine, whatever the time was before (I14).
	clockSetBack mutation = "a time that goes back"
	// A capture may build on an older slice than the newest, if both are of one activation (I14).
	oldBases mutation = "captures that have not heard of the last seal"
	// A vnode with a wake-up that is due does not ask for an epoch (liveness).
	dueUnsaid mutation = "wake-ups for which nobody asks"
	// A cut names the newest time that its source has read, also of events after the cut (I14).
	timesAhead mutation = "cuts with the times of later events"
	// A new reader of a source does not know the time of the events before its start (I14).
	timesForgotten mutation = "readers that begin without a time"
	// The time begins although not all sources are known (I14).
	begunEarly mutation = "a time that begins with the first source"
	// No record says that the last source has ended (I14).
	endUnsaid mutation = "a last end that no record names"

	// A vnode rests although it has taken events since its last capture (I4).
	changedRests mutation = "rests with changes"
	// A vnode rests although its last capture is not sealed (I4).
	unsealedRests mutation = "rests with an unsealed capture"
	// Barriers wait for no record, and the coordinator does not ask which epoch the vnodes knew, though a seal need not change their tips (I14).
	oldRests mutation = "vnodes that have not heard of an epoch in which they rested"
	// A vnode is not told of a record by whose time a wake-up is due (I14).
	dueRests mutation = "rests beyond a wake-up"

	// A lane counts as idle although its buffer has events up to the cuts (I5).
	bufferedIdle mutation = "idle lanes with events in their buffers"
	// A lane counts as idle once a barrier has followed its events, sealed or not (I5).
	unsealedIdle mutation = "idle lanes with unsealed events"
	// The idle lanes of one dealer stand for those of all (I5).
	oneDealerIdle mutation = "one dealer's idle lanes for all"
	// A vnode counts the barrier of an idle lane although events after the cuts have overtaken it (I5).
	idleUnchecked mutation = "idle lanes without their cuts"

	// A dealer names its cut before it has dealt all events that are on their way, and the coordinator takes it for whole (I18).
	sentUnawaited mutation = "cuts that wait for no sent events"
	// A record does not count the events that are on their way (I18).
	sentUncounted mutation = "sent events that no record counts"
	// A capture with sent events counts although its vnode had not heard of the last seal (I18).
	sentAgain mutation = "sent events that two epochs seal"
	// A capture does not name the time of its earliest sent event (I18).
	earliestUnsaid mutation = "sent events that hold no time"
	// All wake-ups run at the end of the last source, although events are on their way (I18).
	lastWakeupsEarly mutation = "last wake-ups that wait for no sent events"
	// The reader of the sent events stays when another version of the app takes over (I18).
	sentToAnyVersion mutation = "sent events that any version reads"
	// A capture does not count the messages of a feed (I19).
	emittedUncounted mutation = "messages without positions"
	// A feed has the time of the app before the wake-ups of that time are sealed (I19).
	settledEarly mutation = "feeds that wait for no wake-ups"
	// A feed ends with the last source (I19).
	endedEarly mutation = "feeds that end before their last messages"

	// No rule is broken, in the worlds of the mutations of relays and idle lanes.
	relaying mutation = "relays and idle lanes"
	// A capture holds the events again that were relayed, and the coordinator does not count them (I18).
	relayedAgain mutation = "relayed events that the record holds too"
	// A capture counts although its vnode has restarted since it sent events that were relayed (I20).
	relayedOrphans mutation = "relayed events without the turns that sent them"
	// The coordinator gives up an attempt to which it has relayed events, and does not seal the one before (I18).
	relayDropped mutation = "relays without a fall back"
	// A vnode keeps relayed events that a new assignment has lost, and no cut can reach them (liveness).
	relayedKept mutation = "relayed events that outlive their assignment"
	// A dealer reads on after relayed events that a new assignment has lost (I4).
	relayedPassed mutation = "a source of sent events that does not begin anew"
	// A dealer names its cut before it has dealt the relayed events, and the coordinator takes it for whole (I18).
	relayUnawaited mutation = "cuts that wait for no relayed events"

	// A vnode that applies an event again emits the message of its first try (I20).
	staleMessages mutation = "messages of a try that is not sealed"
	// The same for the event that it sends (I20).
	staleSent mutation = "sent events of a try that is not sealed"
	// A vnode keeps the answers of an activation that has ended, and gives them when the next one seals their positions (I20).
	staleAnswers mutation = "answers of a try that is not sealed"

	// A note has the events of sources, and not their positions (I22).
	sourcesUnnoted mutation = "notes without positions of sources"
	// After a crash, epochs go on without a source of which notes hold events (I22).
	claimsUnheld mutation = "epochs that wait for no noted source"
	// A note fits no capture but the one that was sealed before it (I22).
	sealEndsNotes mutation = "seals that end all notes"
	// A vnode writes notes while a capture of its last activation may still be sealed (I22).
	notesAfterPanic mutation = "notes right after a panic"
	// A restore takes the messages of a note that its slice has sealed (I22).
	notedAgain mutation = "noted messages that were sealed"
	// A note is written without the fold (I22).
	unfoldedNotes mutation = "notes that no epoch can hold"

	// The coordinator keeps a member that cannot use the store (I15).
	storelessKept mutation = "members that need no store"
	// The members keep a coordinator that cannot use the store (I15).
	storelessFollowed mutation = "a coordinator that needs no store"
	// An instance that cannot use the store is admitted again (I15).
	storelessJoins mutation = "newcomers that need no store"
	// An instance that cannot use the store begins a term (I15).
	storelessLeads mutation = "candidates that need no store"
	// Only a seal admits a newcomer, even while none comes (I15).
	joinsBySeal mutation = "newcomers that wait for a seal"
	// An outsider takes a ledger that stands still for a dead cluster (I27).
	noRollCall mutation = "outsiders that do not ask"
	// An idle coordinator does not look for roll calls (I27).
	callsUnheard mutation = "a coordinator that does not look for calls"
	// An outsider does not count its group (I27).
	groupUncounted mutation = "outsiders that count only themselves"
	// An instance takes the members that refuse it for dead (I15).
	refusedLeads mutation = "candidates that the members refuse"
	// A coordinator leaves out the members that refuse it, before they can replace it (I15).
	refusedStays mutation = "a coordinator that the members refuse"

	// A vnode takes events of a source from any process (I4).
	anyReader mutation = "events of a source from any process"
	// A vnode takes barriers from any process (liveness).
	anyBarrier mutation = "barriers from any process"
	// A vnode takes events of a producer from any process (I4).
	anyOpener mutation = "events of a producer from any process"
	// A follower accepts attempts from any process (liveness).
	anyCoordinator mutation = "attempts from any process"
	// The coordinator takes cuts from any process (I5).
	anyCut mutation = "cuts from any process"
	// The coordinator takes captures from any process (I2).
	anyOwner mutation = "captures from any process"
)

// mutations lists the violations that each mutation must cause. Other effects, such as a schedule that hangs, do not count.
var mutations = []struct {
	mutation mutation
	breaks   []string
	seen     uint64 // a seed that shows the violation; it is tried first, and -v prints a new one
}{
	{earlyEmit, []string{"I6"}, 0},
	{noPositions, []string{"I4"}, 0},
	{deltaSinceCapture, []string{"I4"}, 0},
	{freedOnAck, []string{"I4"}, 0},
	{toldEarly, []string{"I1", "I4"}, 1},
	{unaligned, []string{"I4"}, 1},
	{noActivations, []string{"I4"}, 3},
	{floorUnchecked, []string{"I1"}, 123},
	{noGenerations, []string{"I4"}, 0},
	{readBackFailed, []string{"I1", "liveness"}, 8},
	{unboundPartials, []string{"I6"}, 164},
	{tombstonesDropped, []string{"I4"}, 2},
	{tombstonesUnread, []string{"I4"}, 2},
	{reachUnchecked, []string{"I4"}, 127},
	{positionsLeft, []string{"I4"}, 0},
	{barrierAnywhere, []string{"I4"}, 0},
	{pinsUnknown, []string{"I9"}, 5},
	{bytesUnsent, []string{"I9"}, 0},
	{hostsCollected, []string{"I9"}, 0},
	{fencesCollected, []string{"I1 "}, 664},
	{anyRecordTrusted, []string{"I1 "}, 379},
	{reportsUnchecked, []string{"I2"}, 21},
	{nobodyCalled, []string{"I2"}, 2},
	{unsealedKept, []string{"I4/I5"}, 3},
	{formerReader, []string{"I4/I5"}, 1272},
	{sealUnawaited, []string{"I4"}, 16},
	{fallenCutUnseen, []string{"I4"}, 57},
	{anyLog, []string{"I4"}, 17},
	{cutWhileRedoing, []string{"I14"}, 82},
	{lanesWithGaps, []string{"I4"}, 1},
	{nothingAssumed, []string{"I4"}, 131},
	{cutsUnchecked, []string{"I4"}, 2844},
	{pastTheCut, []string{"I4"}, 0},
	{readerAwaited, []string{"liveness"}, 3},
	{repairUnheeded, []string{"I4"}, 19},
	{aheadCounted, []string{"I4"}, 3},
	{idsAlone, []string{"I2"}, 1},
	{restoredEarly, []string{"I2"}, 0},
	{othersAnswer, []string{"I2"}, 0},
	{answersFirst, []string{"I8", "liveness"}, 0},
	{ownedUnread, []string{"liveness"}, 3},
	{termsUnnoticed, []string{"liveness"}, 37},
	{termUnended, []string{"liveness"}, 0},
	{askedOnce, []string{"liveness"}, 25},
	{cameAgain, []string{"I4", "I5"}, 3},
	{sameTerm, []string{"I1", "I2", "I4", "I5", "I6"}, 0},
	{lossTaken, []string{"I1"}, 2},
	{openedAgain, []string{"I4 generation"}, 12},
	{openersUnseen, []string{"I4 generation"}, 44},
	{pinnedAgain, []string{"I8 pin"}, 320},
	{logsMixed, []string{"I4"}, 26},
	{outboxAgain, []string{"I13"}, 328},
	{nothingParked, []string{"liveness: chains and records"}, 11},
	{gapsParked, []string{"I13"}, 7},
	{parcelsSweptEarly, []string{"I9"}, 3},
	{misreadsUnsaid, []string{"I15"}, 237},
	{versionsHidden, []string{"I10"}, 20},
	{ownClocks, []string{"I14"}, 7},
	{aheadKept, []string{"I14"}, 31},
	{aheadUnsaid, []string{"I14"}, 31},
	{unreadPassed, []string{"I14"}, 64},
	{clockSetBack, []string{"I14"}, 2},
	{oldBases, []string{"I14"}, 33},
	{dueUnsaid, []string{"liveness"}, 20},
	{timesAhead, []string{"I14"}, 11},
	{timesForgotten, []string{"I14"}, 30},
	{begunEarly, []string{"I14"}, 47},
	{endUnsaid, []string{"I14"}, 11},
	{changedRests, []string{"I4"}, 0},
	{unsealedRests, []string{"I4"}, 6},
	{oldRests, []string{"I14"}, 119},
	{dueRests, []string{"I14"}, 7},
	{bufferedIdle, []string{"I4", "I5"}, 1},
	{unsealedIdle, []string{"I4", "I5"}, 22},
	{oneDealerIdle, []string{"I4", "I5"}, 10},
	{idleUnchecked, []string{"I4", "I5"}, 17},
	{sentUnawaited, []string{"I4"}, 1},
	{sentUncounted, []string{"I18"}, 0},
	{sentAgain, []string{"I18"}, 9},
	{earliestUnsaid, []string{"I18"}, 11},
	{lastWakeupsEarly, []string{"I18"}, 11},
	{sentToAnyVersion, []string{"I18"}, 20},
	{emittedUncounted, []string{"I19"}, 0},
	{settledEarly, []string{"I19"}, 11},
	{endedEarly, []string{"I19"}, 0},
	{relayedAgain, []string{"I18"}, 0},
	{relayedOrphans, []string{"I20"}, 1616},
	{relayDropped, []string{"I18"}, 385},
	{relayedKept, []string{"liveness"}, 15},
	{relayedPassed, []string{"I4"}, 0},
	{relayUnawaited, []string{"I18"}, 5},
	{staleMessages, []string{"I20"}, 3},
	{staleSent, []string{"I20"}, 3},
	{staleAnswers, []string{"I20"}, 3},
	{sourcesUnnoted, []string{"I4/I5"}, 0},
	{claimsUnheld, []string{"I4/I5"}, 6},
	{sealEndsNotes, []string{"I22"}, 2},
	{notesAfterPanic, []string{"I22"}, 1},
	{notedAgain, []string{"I13"}, 4},
	{unfoldedNotes, []string{"liveness"}, 7},
	{storelessKept, []string{"I15"}, 0},
	{storelessFollowed, []string{"I15"}, 129},
	{storelessJoins, []string{"I15"}, 0},
	{storelessLeads, []string{"I15"}, 99},
	{joinsBySeal, []string{"liveness: a newcomer"}, 187},
	{noRollCall, []string{"I27"}, 14},
	{callsUnheard, []string{"I27"}, 14},
	{groupUncounted, []string{"I27"}, 23},
	{refusedStays, []string{"I15"}, 3},
	{refusedLeads, []string{"I15"}, 3},
	{anyReader, []string{"I4"}, 20},
	{anyBarrier, []string{"liveness"}, 0},
	{anyOpener, []string{"I4"}, 0},
	{anyCoordinator, []string{"liveness"}, 4},
	{anyCut, []string{"I5", "liveness"}, 2},
	{anyOwner, []string{"I2"}, 4},
}
