package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/sheaf-go/sheaf"
)

// schemas gets the schemas of writers from a registry. All partitions use it at once.
type schemas struct {
	registry *sr.Client
	reader   *avro.Schema
	writers  sync.Map // *writer by schemaName
	misses   misses
}

// writer returns the schema of a record with a timestamp. An error wraps [sheaf.ErrTryAgain] unless
// it is the fault of the record.
func (s *schemas) writer(ctx context.Context, name schemaName, written time.Time) (*writer, error) {
	if known, is := s.writers.Load(name); is {
		return known.(*writer), nil
	}
	found, err := s.fetch(ctx, name)
	if answer, is := errors.AsType[*sr.ResponseError](err); is && answer.ErrorCode == sr.ErrSchemaNotFound.Code {
		if !s.misses.mayBeLag(name, written) {
			return nil, err
		}
		err = fmt.Errorf("waiting up to %v for a registry that may lag: %w", maxLag, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sheaf.ErrTryAgain, err)
	}
	texts, err := s.withReferences(ctx, found, map[sr.SchemaReference]bool{})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sheaf.ErrTryAgain, err)
	}
	// An unfit schema is kept too, so that its records cost no more requests.
	var w *writer
	if schema, err := parse(found.Type, texts); err != nil {
		w = &writer{branches: []branch{{unfit: err}}}
	} else {
		w = newWriter(schema, s.reader)
	}
	s.writers.Store(name, w)
	return w, nil
}

func (s *schemas) fetch(ctx context.Context, name schemaName) (sr.Schema, error) {
	if name.guid == "" {
		return s.registry.SchemaByID(ctx, name.id)
	}
	found, err := s.registry.SchemaByGUID(ctx, name.guid)
	return found.Schema, err
}

// withReferences returns the texts of a schema and of all that it refers to, each after its own references.
func (s *schemas) withReferences(
	ctx context.Context, of sr.Schema, seen map[sr.SchemaReference]bool,
) ([]string, error) {
	var texts []string
	for _, ref := range of.References {
		if seen[ref] || of.Type != sr.TypeAvro {
			continue
		}
		seen[ref] = true
		// Records outlive the soft deletion of their schemas.
		found, err := s.registry.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
		if err != nil {
			return nil, fmt.Errorf("its reference to version %d of subject %q: %w", ref.Version, ref.Subject, err)
		}
		more, err := s.withReferences(ctx, found.Schema, seen)
		if err != nil {
			return nil, err
		}
		texts = append(texts, more...)
	}
	return append(texts, of.Schema), nil
}

// parse returns the last of some schemas, which may use the types of those before it.
func parse(kind sr.SchemaType, texts []string) (schema *avro.Schema, err error) {
	if kind != sr.TypeAvro {
		return nil, fmt.Errorf("it is %v, and not Avro", kind)
	}
	var types avro.SchemaCache // not shared: another writer may use another version of a type
	for _, text := range texts {
		schema, err = types.Parse(text, avro.WithLaxNames(avro.JavaNaming))
		if err != nil {
			return nil, err
		}
	}
	return schema, nil
}
