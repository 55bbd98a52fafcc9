// Package drill checks that this tree can replace the last release in a running cluster:
//
//	go test ./internal/testkit/drill -v -drill
//
// The test builds the program in testdata/member and the command sheaf twice: "old" from the commit
// of v0.7.0, which the clone must have, and "next" from this tree. The stores begin at level 9. With
// -drill.from v0.6.0, v0.5.0 or v0.4.0, that is the old release, and they begin at level 8, 7 or 6.
//
// Real processes then form an elastic cluster, a static one, and one instance with a journal. A
// cluster also has a client and a view. Under load, the members are replaced one at a time:
//
//	old old old
//	next next next   by SIGTERM; finalize is refused, and names each old member and client
//	old old old      by SIGKILL
//	next next next   by SIGKILL; an old member of the elastic cluster is frozen instead
//	finalize         the old release is now refused by name, and changes no byte of the store
//
// In a fourth run, a lone process of the next release begins a store at the old level. The old
// release continues it after a close, after a crash and an operator's orders, and from a backup.
//
// Each member runs two apps on a log of 1,000 events a second. One is a stream with windows. The
// other has entities with sends, timers, calls, messages and sagas, and gets questions with ids
// through every member and the client. In the end, all must be as in a plain loop. Each release ends
// calls and sagas of the other, and some sagas stay open throughout. The old view fails the drill if
// a state has a field that it does not know. Times without an answer are printed, and not judged.
// In a cluster, one member also feeds the entities through an inlet. If the old release has level 7,
// both use a schedule, protobuf fields, histories, child sagas and a round of erasing. If it has level
// 8, they also use sagas that sleep, and commands that call, sleep and ask while another one queues.
// Each call of such a command must keep its id, and one of them stays pending throughout.
//
// If it has level 9, they also use collections, postponed commands, and two queues in pages, of which
// one grows throughout. After each replacement, every member reads the collections. A lone process
// has a continuous backup, which each release continues, and restores after the other has written it.
// The stream of the static cluster then has epochs that only a record of level 10 can carry.
//
// To add a feature:
//
//  1. Let the program use it. Code that needs new names goes into a file with the build
//     constraint "!old". Both builds must list the same kinds and commands.
//  2. Write a file like feature_sagas_test.go, and list its functions in features_test.go.
//
// This package holds what the test and the program share.
package drill
