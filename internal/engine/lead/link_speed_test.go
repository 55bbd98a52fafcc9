package lead

import (
	"testing"
	"time"
)

func TestLinkIsSlowWhileLargeRecordsAre(t *testing.T) {
	const request, large = 80 * time.Millisecond, 2 << 20
	var link linkSpeed
	now := time.Now()
	want := func(when string, slow bool) {
		t.Helper()
		if got := link.slow(now); got != slow {
			t.Errorf("%s: got slow %t, want %t", when, got, slow)
		}
	}
	for _, took := range []time.Duration{request, request / 4, request, 20 * request, request} {
		link.created(100, took, now)
	}

	for _, took := range []time.Duration{4 * request, 4 * request, 2 * request, 4 * request, 4 * request} {
		link.created(large, took, now)
		want("fewer than three slow records in a row", false)
	}
	link.created(large, 4*request, now)
	want("the third", true)

	now = now.Add(slowLasts)
	want("a minute later", false)
	link.created(large, 4*request, now)
	want("the link is still slow", true)

	now = now.Add(slowLasts)
	link.created(large, 2*request, now)
	link.created(large, 4*request, now)
	want("it has become fast, apart from one record", false)
}
