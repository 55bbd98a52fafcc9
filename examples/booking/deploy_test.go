package main

import (
	"testing"

	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestReleaseRollsAndCanBeTakenBack(t *testing.T) {
	app := newApp(nil)
	verdict := sheaftest.Deploy(t, app, "testdata/deployed.json")
	if verdict.NeedsStop != nil || verdict.Irreversible != nil {
		t.Error(verdict)
	}
}
