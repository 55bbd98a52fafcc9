package pending

import "github.com/sheaf-go/sheaf/internal/base/varint"

// This file reads the bytes of an entity.Event, also for the tools that do not link that package.

// WithHead is the first byte of an event whose head says more than its form. The sender and the head
// then follow the name, each after its length.
const WithHead = 0x80

// EventParts point into the bytes of an event.
type EventParts struct{ Key, Name, From, Body []byte }

// CutEvent reads the head of an event, and returns its other parts. It reports false if the bytes are no event.
func CutEvent(data []byte, head *Head) (parts EventParts, ok bool) {
	if len(data) == 0 || data[0] != WithHead && Form(data[0]) >= Refusal {
		return parts, false
	}
	r := varint.NewReader(data[1:])
	parts.Key = r.Text()
	parts.Name = r.Text()
	if data[0] == WithHead {
		parts.From = r.Text()
		*head, ok = ParseHead(r.Text())
		r.Check(ok)
	} else {
		*head = Head{Form: Form(data[0])}
	}
	if r.Failed() {
		return parts, false
	}
	parts.Body = r.Bytes(r.Len())
	return parts, true
}
