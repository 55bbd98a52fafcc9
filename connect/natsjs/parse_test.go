package natsjs

import (
	"testing"

	"github.com/nats-io/nats.go/jetstream"
)

func FuzzLogNameIsParsedWithoutLoss(f *testing.F) {
	f.Add("nats S, created 2026-01-02T03:04:05Z, started after message 7")
	f.Add("mine, started after message 007")
	f.Fuzz(func(t *testing.T, text string) {
		if got := parseLog(text).String(); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	})
}

func TestDestinationCoversTheRepublishedSubject(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ source, destination, subject, want string }{
		{"", "all.>", "a.b", "all.a.b"},
		{"a.*.*.>", "x.$2.{{ Wildcard(1) }}.>", "a.b.c.d.e", "x.c.b.d.e"},
		{"a.*.>", "x.$1.>", "", "x.*.>"},
		{"a.*", "x.{{split(1,-)}}.y", "a.b-c", "x.>"},
		{"a.*.*", "x.$2", "a.b", "x.*"},
	} {
		if got := destination(&jetstream.RePublish{Source: c.source, Destination: c.destination}, c.subject); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
