// Package drill checks that the next release can replace this one in a running cluster:
//
//	go test ./internal/testkit/drill -v -drill
//
// The test builds the program in testdata/member twice: from this tree, and from a throwaway next
// release. That is this tree with the files of testdata/next and the edits of next_test.go. It has
// a new format of the store and of frames, a method Finalize that raises the level, and a new field
// in each pending call.
//
// Real processes then form an elastic cluster, a static one, and one instance with a journal. A
// cluster also has a client and a view. Under load, the members are replaced one at a time:
//
//	old old old
//	next next next   by SIGTERM; Finalize is refused while an old member or client runs
//	old old old      by SIGKILL
//	next next next   by SIGKILL; an old member of the elastic cluster is frozen instead
//	Finalize         the old release is now refused by name, as member, client and view
//
// The load is a log of 1,000 commands a second, which lead to sends, timers, calls and messages,
// and questions with ids through every member and the client. In the end, all states, answers and
// messages must be those of a plain loop. Calls stay pending for seconds, so that each release ends
// calls of the other. Pauses are printed, and not judged.
//
// This package holds what the test and the program share.
package drill
