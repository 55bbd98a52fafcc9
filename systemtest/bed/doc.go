// Package bed has no code, only a simulator of whole clusters. It runs real instances in virtual time, on a network and a store
// in memory that fail by seed. The simulator in the tests of internal/protocol covers the rules alone; this one covers also the
// goroutines, actors and timers around them, and the features and operations of apps where they meet.
//
// A schedule is one run, whose events and faults are drawn from a seed. The seed does not decide the
// order of goroutines. To repeat that too, use the command internal/testkit/replay.
//
// # Features together
//
// Most bugs lie where two features meet, so add each new feature and operation here. A schedule of
// TestFeaturesAreRightTogether picks about half of the features and three to six operations. It
// compares the outcome with a plain program, which computes the same result without Sheaf:
//
//	go test -tags slow ./systemtest/bed -run Together -bed.seeds 500 -v
//
// With 100 schedules or more, the test prints how often each pair of features and operations met, and
// fails if a pair never did. All tests of the bed take these flags:
//
//	-bed.seeds N, -bed.from N    the number of schedules, and the first seed
//	-bed.seed N                  one schedule, with its trace
//	-bed.all                     continue after a schedule has failed
//	-bed.shelf N                 the size of the shelves of all entities, in place of 1, 2 or 64 by the seed
//	-bed.with tables             give every schedule some features
//	-bed.without feed,snapshot   leave out features and operations, to narrow a failure down
//
// To add something, write a file like the one named here, and list it:
//
//   - a kind of keys, with its plain program: feature_join_test.go, in features. A new type of state is
//     a field of holding.
//   - a property of events, inputs or sinks: feature_sinks_test.go, in features.
//   - another app beside the first: feature_entities_test.go, in features and stages.
//   - a task for entities, with its plain program: entities_timers_test.go, in newBank, clerk.open and
//     stepsFrom.
//   - a type of calls, whose limits and pauses are checked: entities_shipments_test.go, in the same and
//     in callTypes.
//   - a step or an end of a saga: entities_journeys_test.go, in journeyParts and drawTravel.
//   - a use of collections: entities_racks_test.go for a turn, entities_rack_readers_test.go for a reader.
//   - an operation: operation_rollout_test.go, in operations.
//
// An operation simulates an operator, who may act only on what commands, errors and the manual say. If
// the outcome then differs from the plain program's, fix Sheaf or its advice.
//
// # Many features in one command
//
// There, each feature has keys of its own. TestDefaultsHoldTogether runs the same operations on an app in which one
// payment has a lead, undoings and a transaction, whose drafts write rows, set timers and end presences. Any of these
// turns may refuse, or panic until a deploy. Give a new thing that a turn can do a place in festival_app_test.go.
//
// # Collections
//
// TestRowsAreRight runs the same operations on an app that has only collections. The step row_mutations
// of .ci/long shows that it notices if a rule is removed.
//
// # The SQL mirror
//
// With the feature mirror, each member keeps a file of SQLite, which sometimes refuses writes, is lost, or is replaced
// by an earlier one. Each query is compared with a scan of its epoch, and must have what any member has replied
// before. After erasing, no file may have a marker. TestMirrorsAreRight runs that with one app, at a fraction of the
// cost, and TestTransactionsAreSerializable checks that no query shows half of a transaction. The step mirror_mutations
// of .ci/long shows that they notice if a rule is removed. The files are real, so a TMPDIR in memory saves time.
//
// # Who serves
//
// The faults of all schedules include cuts in one direction, and a firewall that lasts.
// TestLargestGroupServes in package outages draws splits alone, and checks who serves after each.
//
// # Careless programs
//
// TestCarelessCommandsEndAsIfRunOnce generates the methods of commands that wait, and compares them with
// a model that runs each once. Give each new thing that a method can do a habit in careless_programs_test.go.
//
// # Effects and money
//
// TestBankAgreesWithTheStates draws methods from the words of steps, and runs them against a bank that
// loses responses, through kills and restores. Give a new way to charge a move in effects_app_test.go.
// The step effect_mutations of .ci/long shows that it notices if a rule is removed.
//
// # Transactions
//
// TestTransactionsAreSerializable draws trees of steps under atomic commands, beside plain commands that hold the
// same entities, and searches their reads and writes for a cycle. Give a new thing that a participant can do an act
// in atomic_trees_test.go. The step transaction_mutations of .ci/long shows that it notices if a rule is removed.
//
// # Presences
//
// TestPresencesEndWithTheirConnections lets tabs join, show values and vanish, through cuts, long outages, deploys and
// restores. Give a new trouble a scene in presences_scenes_test.go, and a new act of a user a place in
// presences_users_test.go. The step presence_mutations of .ci/long shows that it notices if a rule is removed.
//
// # A bug and its fix
//
// TestMendedBugLeavesNoTrace runs a stream app whose turns fail until a later release, and compares it with a
// program without the bug. With -bed.with three, each schedule has three members.
//
// # Calls on every member
//
// TestMembersMakeCallsRight draws calls with PerMember, and cancels, kills, closes and deploys in their
// midst. The step worker_mutations of .ci/long shows that it notices if a rule is removed.
//
// # Inlets and timers
//
// TestInletsKeepTime runs entities whose timers and schedules follow an inlet, while parsers stall and
// members fail. The step inlet_mutations of .ci/long shows that it notices if a rule is removed.
//
// # The continuous backup
//
// TestBackupHarmsNobodyAndIsWhole draws rival hosts, deploys, cuts, pauses, losses, quotas and wrong clocks
// around one service, and checks from outside who answers. Give a new fault of a host a place in
// hosts_troubles_test.go. The step backup_mutations of .ci/long shows that it notices if a rule is removed.
//
// # Backlogs and timers
//
// TestNoTimerOvertakesABacklog queues a backlog in one entity with steps, while timers follow its source
// and another entity waits for a dead service. The step backlog_mutations of .ci/long shows that it
// notices if a rule is removed.
//
// # Bugs and their fixes
//
// TestFixEndsAsIfWithoutTheBug rolls out the fix for entities that panic, while undoings fail and callers repeat
// their keys. The step kept_mutations of .ci/long shows that it notices if a rule is removed.
//
// # Sagas and the outside world
//
// TestSagasEndRight draws the steps of a saga and of its child, and runs them against services that
// record each effect under its call id. Its features are journal and tables. Its parts are:
//
//	sagas_plans_test.go       the sorts of step
//	sagas_customers_test.go   the commands to a saga, and the ways in which a step goes wrong
//	sagas_operator_test.go    the commands of the operator
//	sagas_outside_test.go     the checks of each attempt
//	sagas_watch_test.go       the checks of each epoch
//	sagas_audit_test.go       the checks of the services' records at the end
//
// A check must hold in every order of goroutines. For example, a cancel may or may not overtake the
// last step, so the audit accepts both outcomes.
package bed
