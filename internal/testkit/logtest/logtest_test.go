package logtest

import (
	"log"
	"strings"
	"testing"
)

func TestOnlyExpectedMessagesAreDroppedAndNoneWithTheFlagV(t *testing.T) {
	for verbose, want := range map[bool]string{
		false: "the disk is full\n",
		true:  "the store is empty\nthe disk is full\n",
	} {
		var out strings.Builder
		logger := log.New(filter{&out, []string{"is empty"}, func() bool { return verbose }}, "", 0)
		logger.Print("the store is empty")
		logger.Print("the disk is full")
		if got := out.String(); got != want {
			t.Errorf("with verbose=%v, got %q, want %q", verbose, got, want)
		}
	}
}
