// Package stores tests that the stores of every release open whole. It has only tests.
//
// The folder testdata/RELEASE/SHAPE holds what that release left of one script, run by one process, by a static cluster
// or by an elastic cluster: the store, and what the sinks had taken. These files never change, and so the script must
// not. The run ended as in a crash, with the segments of an epoch written and its record not.
//
// The writer is in write_test.go. To add a release, run this in a checkout of it, and add its name to releases:
//
//	go test ./internal/promises/stores -run TestNewStoresOpenWhole -stores.keep testdata/RELEASE
//
// The stores of v0.1.0 come from a checkout of commit 3b899bb to which only this folder was added.
package stores
