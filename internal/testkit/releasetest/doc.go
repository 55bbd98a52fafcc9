// Package releasetest runs tests on files that a release wrote, to prove that today's code continues from them.
//
// A [Script] has two halves. Write runs a program up to a crash, and Continue opens what the program left
// and finishes the work. The archive testdata/RELEASE/NAME.zip beside the test holds what Write left when
// that release ran it. These files never change, so a script may only change in ways that still fit them.
//
// With SHEAF_RECORD_RELEASE=RELEASE in the environment, the subtests named "today" write that archive.
// docs/internals/releases.md has all steps of recording a release.
//
// [Connector] is the script that all sources and sinks share. This package uses only the public API of the
// engine, so it can be copied into the checkout of any release.
package releasetest
