package kafka_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf/connect/kafka"
)

func TestJSONIsReadAsInFiles(t *testing.T) {
	type sale struct {
		ShopID string
		Cents  int
	}
	const text = `{"shop_id":"Oslo","cents":"500"}`
	if got, err := kafka.FromJSON[sale](kgo.StringRecord(text)); err != nil || got != (sale{"Oslo", 500}) {
		t.Errorf("%s: got %+v and %v, want Oslo and 500", text, got, err)
	}
}
