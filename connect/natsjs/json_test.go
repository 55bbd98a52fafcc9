package natsjs_test

import (
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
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

func TestOnlyTheFirstMessageIsAHeader(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.publish("s.other", "99")
	b.publish("s.n", connecttest.Misnamed, connecttest.Misnamed)
	config := natsjs.Config{Stream: "S", Subjects: []string{"s.n"}}
	source, err := natsjs.Open(t.Context(), b.js, config, natsjs.FromJSON[connecttest.Sale])
	b.Must(err)
	connecttest.WantHeader(t, source)
}

func TestEventMayKeepTheBytesOfItsMessage(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.publish("s.n", connecttest.LongRecords()...)
	decode := func(m jetstream.Msg) ([]byte, error) { return m.Data(), nil }
	source, err := natsjs.Open(t.Context(), b.js, natsjs.Config{Stream: "S"}, decode)
	b.Must(err)
	connecttest.WantFresh(t, source)
}
