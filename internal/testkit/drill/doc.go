// Package drill checks that this tree takes over the stores of the last release, and finishes its work:
//
//	go test ./internal/testkit/drill -v -drill -timeout 30m
//
// The test builds the program in testdata/member and the command sheaf twice: "old" from the commit of
// v0.9.0, which the clone must have, and "next" from this tree. Real processes then form an elastic cluster,
// a static one, and one instance with a journal. A cluster also has a client and a view. Each of the three
// is upgraded twice under load, once after SIGTERM and once after SIGKILL:
//
//  1. The old release runs until it has work of every kind in flight.
//  2. A member of the next release starts too early. It is refused with the remedy, and changes nothing.
//  3. All old members stop. Of a killed elastic cluster one is only frozen, and must end when it wakes.
//  4. After SIGKILL, the next release is killed too, at a drawn one of its first writes.
//  5. The next release runs. An old member, client and view are refused, and change nothing.
//  6. All must be as in a plain loop, and the savepoint of the rise yields to erasing.
//  7. The old release finishes the same work in a fork of that savepoint.
//
// The subtest "rise" crashes the lone instance with answers that only its journal has. On a copy for each
// point, it kills the next release before and after each write up to its first epoch, and then compares all.
//
// Each member runs two apps on a log of 1,000 events a second. One is a stream with windows, which in the
// static cluster has records as large as on a bucket. The other has entities, and gets questions with ids
// through every member and the client:
//
//	app.go        sends, timers, calls, messages and a result; in a cluster also an inlet
//	sagas.go      sagas that are paid, cancelled, declined, or open throughout
//	clock.go      a schedule, protobuf fields, histories and child sagas
//	jobs.go       commands that call, sleep and ask while another one queues; sagas that sleep
//	desks.go      collections, postponed commands, and two queues in pages
//	bookings.go   steps with an Undo, and the ids of their calls
//
// Each call must keep its id. A round of erasing and a continuous backup also pass to the next release.
//
// To add a feature:
//
//  1. Let the program use it. Both builds must list the same kinds and commands. Code that only one release
//     can compile goes into a file with the build constraint "old" or "!old".
//  2. Write a file like feature_bookings_test.go, and list its functions in features_test.go.
//
// This package holds what the test and the program share.
package drill
