package recent_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/internal/record/recent"
)

// I8: tails are bounded in bytes and in time.
func TestOldTailsGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tails recent.Tails
		data := make([]byte, 2<<20)
		for i := range 20 {
			tails.Keep(fmt.Sprint(i), data)
		}
		if tails.Tail("3") != nil || tails.Tail("10") == nil {
			t.Error("of 40 MiB, want the oldest tails to go and the others to stay")
		}
		<-time.After(4 * time.Second)
		if tails.Tail("19") != nil {
			t.Error("the newest tail is still there after four seconds")
		}
	})
}

func TestTailLeavesOutManyMessages(t *testing.T) {
	segment := make([]byte, 3<<20)
	for messagesAt, want := range map[int]int{2 << 20: 1 << 20, 100: 64 << 10} {
		if got := len(recent.CutTail(segment, messagesAt)); got != want {
			t.Errorf("messages from byte %d on: a tail of %d bytes, want %d", messagesAt, got, want)
		}
	}
}
