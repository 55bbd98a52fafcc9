package main

import (
	"testing"

	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestReleaseRollsAndCanBeTakenBack(t *testing.T) {
	verdict := sheaftest.Deploy(t, newShop(), "testdata/deployed.json")
	if verdict.NeedsStop != nil || verdict.Irreversible != nil {
		t.Error(verdict)
	}
}
