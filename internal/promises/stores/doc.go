// Package stores tests that the stores of every release open whole. It has only tests.
//
// The archive testdata/RELEASE/NAME.zip holds what that release left of a script at a crash: the store,
// and what the sinks had taken. These files never change, so a script may only change in ways that
// still fit them.
//
//	process, static, elastic   one script, run by one process or by a cluster: pins, deleted keys, wake-ups, waiting messages
//	                           and results, and the segments of an epoch without its record
//	bank                       events in flight between keys, parked messages, request ids, and a backup of these
//	feed                       two apps; the second has read half of the first app's feed
//	sliding, sessions, join,   the open states of package window, with their wake-ups
//	expiry, timers
//	meters-tables              a plain app with state.memory, and its backup
//	meters-journal             the same with state.journal: answers that no epoch has, and unsealed events
//	entities-memory, -tables,  timers, calls, commands that are in flight or wait, and request ids, with a
//	-journal                   backup; calls.json has the ids of the calls
//	sagas-memory, -tables,     sagas and steps in each status, paused calls, waiting commands and an operator's
//	-journal                   orders, with a backup; companies.json has the calls that the outside has seen
//	sagas-shapes               how the release describes the types of that app
//	club-memory, -tables,      protobuf fields, schedules, child sagas, histories, an inlet with half a message, and
//	-journal                   a round of erasing that a pin holds back; the journal has patches of a large state
//	returned                   fields, a kind and a timer that the running version of the app does not know
//	workshop-memory, -tables,  commands in mid-step, a queue, sagas that sleep or skip, a changed schedule,
//	-disk                      and an inlet's fingerprint; supplier.json has the ids of the calls
//	depot-memory, -tables,     collections, a queue in pages, postponed commands and later parts, a saga's kept
//	-disk                      steps, and stopped steps, with a continuous backup; cursors.json has two cursors
//	yard-memory, -tables,      each lasting place of the pending list, undoings, calls with a CallID, the retries
//	-disk                      of sagas, strays and detailed histories, with a continuous backup that has packs
//	review                     a review that is under way, with a command that passes, and a backup
//	raffle                     an entity.Timer in a state, and one in a step of a command that sleeps
//	large                      a record that carries a segment of over 256 KiB, with a continuous backup
//	held                       a store at level 7 whose commands wait for a higher one, and a backup; only v0.8.0
//	market-memory, -tables,    transactions that wait, step back or have panicked, with their drafts; steps in doubt or
//	-disk                      without a word, presences, a call on a worker, idempotency keys across an outage, times
//	                           with a zone, the savepoint of a version, and a mirror in SQLite; with both backups
//	wave                       transactions in each stage that lasts only an epoch, such as decided and not landed,
//	                           with their messages in flight, and a backup
//	till-memory, -tables,      events and timers that wait for a fix, a dead letter, an order to drop an event, a source
//	-journal                   before a bad record, and an outage; with both backups; notices.json has the sink
//	risen                      the raffle of v0.8.0 after a rise of its format, with the savepoint of that
//
// Release v0.1.0 has only the first row. Meters and entities begin with v0.3.0, sagas with v0.4.0, club
// and returned with v0.5.0, workshop with v0.6.0, depot with v0.7.0, the rows from yard to held with
// v0.8.0, and the rest with v0.9.0. A plain "go test" continues only the stores of the newest release.
//
// Both backups are a continuous one and a one-off one. A store with a journal has only the first, since
// the second refuses unsealed answers.
//
// Each release wrote its stores in a checkout to which only the tests were added.
// docs/internals/releases.md says how to record a new release.
package stores
