package codec_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
)

func BenchmarkTimes(b *testing.B) {
	type box struct {
		Count      int
		Last, Next time.Time
	}
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		b.Fatal(err)
	}
	c := codec.New[box]()
	for _, zone := range []*time.Location{time.UTC, time.Local, time.FixedZone("Fixed", 3600), berlin} {
		at := time.Date(2026, time.March, 25, 9, 0, 0, 0, zone)
		state := box{7, at, at.AddDate(0, 0, 7)}
		data := encoded(b, c, state)
		b.Run("encode/"+zone.String(), func(b *testing.B) {
			for b.Loop() {
				data, _ = c.Append(data[:0], &state)
			}
		})
		b.Run("decode/"+zone.String(), func(b *testing.B) {
			for b.Loop() {
				_ = c.Decode(data, &state)
			}
		})
	}
}
