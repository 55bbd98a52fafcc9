// Package written tests that the connectors and codecs write the bytes that the releases wrote, and
// read the JSON that they read. It has only tests.
//
// The file testdata/RELEASE.txt lists what that release made of a fixed set of values and texts, one
// fact a line. It has no line for what the release refused. These files never change, so values and
// texts may be added, but not edited.
//
//	kafka writes mixed/times: {"At":"1970-01-01T00:01:00.000000005Z",…}
//	files reads extra key: {"At":{"seconds":60},…}
//
// Each release recorded its file in a checkout to which only record_test.go and values_test.go were
// added, so those two use nothing that v0.4.0 lacks. docs/internals/releases.md says how.
package written
