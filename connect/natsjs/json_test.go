package natsjs_test

import (
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf/connect/natsjs"
)

// withData is a message that has nothing else.
type withData struct {
	jetstream.Msg
	data string
}

func (m withData) Data() []byte { return []byte(m.data) }

func TestJSONIsReadAsInFiles(t *testing.T) {
	type sale struct {
		ShopID string
		Cents  int
	}
	const text = `{"shop_id":"Oslo","cents":"500"}`
	if got, err := natsjs.FromJSON[sale](withData{data: text}); err != nil || got != (sale{"Oslo", 500}) {
		t.Errorf("%s: got %+v and %v, want Oslo and 500", text, got, err)
	}
}
