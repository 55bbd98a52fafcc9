// Behaviour runs the examples, tutorials and tests of released commits, unchanged, against today's
// library (see docs/internals/releases.md). Run it in the root of a clone that has these commits:
//
//	go run ./internal/promises/behaviour [-release NAME] [-run PATTERN] [-list] [PACKAGE…]
//
// A package is a folder of the release, such as entity or examples/... with those below it.
//
// For each release it fills a temporary folder with today's files, in which the tests, examples and
// documents are those of the release. With -trimpath, the library there has the same entries in the
// build cache as in the clone.
//
// The package internal/promises/relied is an exception: it has today's programs for what v0.7.0 did, and
// runs both with that release and with today's library.
//
// These files say what else differs:
//
//	corrected.txt      tests that must fail, each with the reason why no right program relies on it
//	broken.txt         tests that must fail, since a later release has promised the opposite
//	left_out.txt       packages and tests that do not run, each with its reason
//	testdata/RELEASE/  files that give the release's tests the internal names that have moved since
package main
