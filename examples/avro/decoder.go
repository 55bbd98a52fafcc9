package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/sheaf-go/sheaf"
)

// decoder reads records in the wire format of a schema registry: a zero byte, the id of the writer's schema, and Avro.
type decoder[E any] struct {
	registry *sr.Client
	reader   *avro.Schema // the schema of E
	resolved sync.Map     // *avro.Schema by id; the partitions decode at once
}

func (d *decoder[E]) decode(r *kgo.Record) (e E, err error) {
	id, body, err := new(sr.ConfluentHeader).DecodeID(r.Value)
	if err != nil {
		return e, err
	}
	schema, err := d.schema(r.Context, id)
	if err != nil {
		return e, fmt.Errorf("schema %d: %w", id, err)
	}
	rest, err := schema.Decode(body, &e)
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow the Avro value", len(rest))
	}
	return e, err
}

// schema returns one that reads the records of a writer's schema. Only an unknown id or an unfit schema is the fault of the record.
func (d *decoder[E]) schema(ctx context.Context, id int) (*avro.Schema, error) {
	if known, is := d.resolved.Load(id); is {
		return known.(*avro.Schema), nil
	}
	found, err := d.registry.SchemaByID(ctx, id)
	if answer, is := errors.AsType[*sr.ResponseError](err); is && answer.StatusCode == http.StatusNotFound && answer.ErrorCode == sr.ErrSchemaNotFound.Code {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", sheaf.ErrTryAgain, err)
	}
	schema, err := avro.Parse(found.Schema)
	if err == nil {
		schema, err = avro.Resolve(schema, d.reader)
	}
	if err == nil {
		d.resolved.Store(id, schema)
	}
	return schema, err
}
