package service

import (
	"testing"
	"time"
)

func TestGraceIsSharedBetweenRequestsAndClose(t *testing.T) {
	t.Parallel()
	for given, want := range map[string][2]time.Duration{
		"":    {2 * time.Second, 25 * time.Second},
		"30s": {5 * time.Second, 25 * time.Second},
		"6s":  {time.Second, 5 * time.Second},
	} {
		requests, closing, err := shareGrace(given)
		if got := [2]time.Duration{requests, closing}; got != want || err != nil {
			t.Errorf("%q: got %v, %v, want %v", given, got, err, want)
		}
	}
}
