package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
)

// schemaHeader is the header in which newer serializers name the schema of a record's value.
const schemaHeader = "__value_schema_id"

// schemaName is how a record names the schema of its writer.
type schemaName struct {
	id   int
	guid string // if it is empty, id counts
}

func (n schemaName) String() string {
	if n.guid != "" {
		return n.guid
	}
	return strconv.Itoa(n.id)
}

// decoder reads the records that the Avro serializers of a schema registry write.
type decoder[E any] struct{ schemas *schemas }

// newDecoder takes the schema of E.
func newDecoder[E any](registry *sr.Client, reader *avro.Schema) decoder[E] {
	return decoder[E]{&schemas{registry: registry, reader: reader}}
}

func (d decoder[E]) decode(r *kgo.Record) (e E, err error) {
	name, body, err := unframe(r)
	if err != nil {
		return e, err
	}
	w, err := d.schemas.writer(r.Context, name, r.Timestamp)
	if err != nil {
		return e, fmt.Errorf("schema %v: %w", name, err)
	}
	schema, body, err := w.choose(body)
	if err != nil {
		return e, fmt.Errorf("schema %v: %w", name, err)
	}
	rest, err := schema.Decode(body, &e)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow the Avro value", len(rest))
	}
	return e, err
}

// unframe returns the name of a record's schema, and the Avro. The name is in the last schemaHeader,
// as a byte 1 and a GUID, or as a byte 0 and an id. Without that header, the value begins with the id.
func unframe(r *kgo.Record) (name schemaName, body []byte, err error) {
	if r.Value == nil {
		return name, nil, errors.New("the record is a tombstone")
	}
	var format sr.ConfluentHeader
	if header := lastHeader(r, schemaHeader); header != nil {
		name.id, name.guid, _, err = format.DecodeIDOrGUID(header)
		body = r.Value
	} else {
		name.id, body, err = format.DecodeID(r.Value)
	}
	if err == nil && (name.id < 0 || name.id > math.MaxInt32) {
		// A registry answers such an id with a plain 404, as a proxy does in an outage.
		err = fmt.Errorf("no registry has the schema id %d", uint32(name.id))
	}
	return name, body, err
}

func lastHeader(r *kgo.Record, key string) []byte {
	for _, h := range slices.Backward(r.Headers) {
		if h.Key == key {
			return h.Value
		}
	}
	return nil
}

// writer reads the values of one writer's schema as the reader's type.
type writer struct {
	union    bool     // a value begins with the index of its branch
	branches []branch // one, unless it is a union
}

// branch is a type that a writer's records may have.
type branch struct {
	resolved *avro.Schema
	unfit    error // why resolved is nil
	raw      bool  // the serializers write the type "bytes" without its length
}

// newWriter resolves each branch of a union by itself. A topic with several types of events has such
// a schema, and a type that the reader does not know must not spoil the others.
func newWriter(schema, reader *avro.Schema) *writer {
	root := schema.Root()
	if root.Type != "union" {
		resolved, err := avro.Resolve(schema, reader)
		return &writer{branches: []branch{{resolved: resolved, unfit: err, raw: root.Type == "bytes"}}}
	}
	w := &writer{union: true}
	for _, node := range root.Branches {
		one, err := node.Schema()
		if err == nil {
			one, err = avro.Resolve(one, reader)
		}
		w.branches = append(w.branches, branch{resolved: one, unfit: err})
	}
	return w
}

// choose returns the schema for the body of a record, and the Avro that this schema reads.
func (w *writer) choose(body []byte) (*avro.Schema, []byte, error) {
	b := branch{unfit: errors.New("the value is of no type of the union")}
	if !w.union {
		b = w.branches[0]
	} else if i, size := binary.Varint(body); size > 0 && i >= 0 && i < int64(len(w.branches)) {
		b, body = w.branches[i], body[size:]
	}
	if b.raw {
		body = append(binary.AppendVarint(nil, int64(len(body))), body...)
	}
	return b.resolved, body, b.unfit
}
