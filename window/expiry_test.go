package window

import (
	"testing"

	"google.golang.org/protobuf/types/known/wrapperspb"
)

// Release v0.4.0 may take the store back, and has no codec for such an event.
func TestEventWithAMessageAsAFieldIsNotStored(t *testing.T) {
	type mixed struct{ M *wrapperspb.Int64Value }
	if _, stored := encode(mixed{wrapperspb.Int64(1)}); stored {
		t.Error("an event with a message as a field may wait")
	}
	if _, stored := encode(wrapperspb.Int64(1)); !stored {
		t.Error("an event that is a message may not wait")
	}
}
