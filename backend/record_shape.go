package backend

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// The shape of the states lists every field of every kind and command, and changes only with a
// release. From format 8 on, a long one is an object of its own, which records name by the SHA-256 of
// its text. The object has the frame of a record, with the magic "SHEAFSHP" and that text in a zstd
// frame as its body.
//
// It is durable before a record names it. It is never deleted, so no writer can race with collection.
// If it is lost or damaged, the program that has this shape writes it again.

const (
	shapeMagic = "SHEAFSHP"
	longShape  = 1 << 10 // bytes; for a shorter one, a further request at each start would not pay
	mostShapes = 8       // that a codec remembers
)

// shape is a long shape.
type shape struct {
	text   string
	digest Digest
	object []byte
}

func shapeKey(d Digest) string { return layout.Shape + hex.EncodeToString(d[:]) }

// shapes remembers the newest shapes, so that a record costs no work by the length of its own.
type shapes struct {
	mu     sync.Mutex
	recent []*shape
}

func (s *shapes) find(is func(*shape) bool) *shape {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.IndexFunc(s.recent, is); i >= 0 {
		return s.recent[i]
	}
	return nil
}

func (s *shapes) add(x *shape) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recent = append([]*shape{x}, s.recent[:min(len(s.recent), mostShapes-1)]...)
}

// shapeOf returns nil if the record holds its shape itself.
func (c *recordCodec) shapeOf(r *Record) *shape {
	if r.format() < layout.Level8 {
		return nil
	}
	return c.learn(r.Identity.StateShape)
}

// learn returns nil for a short shape.
func (c *recordCodec) learn(text string) *shape {
	if len(text) < longShape {
		return nil
	}
	if x := c.shapes.find(func(x *shape) bool { return x.text == text }); x != nil {
		return x
	}
	x := &shape{text: text, digest: sha256.Sum256([]byte(text))}
	x.object, _ = closeFrame(c.zip.EncodeAll([]byte(text), openFrame(shapeMagic, layout.Level8, 0)))
	c.shapes.add(x)
	return x
}

// takeShape gives a decoded record the shape that it lacks, from the object of that.
func (c *recordCodec) takeShape(r *Record, object []byte) error {
	key := shapeKey(r.lacks)
	packed, _, _, err := readFrame(key, shapeMagic, object)
	if err != nil {
		return err
	}
	text, err := c.unzip.DecodeAll(packed, nil)
	if err != nil || sha256.Sum256(text) != r.lacks {
		return corrupt(key, "it does not have the text that its name stands for")
	}
	x := &shape{text: string(text), digest: r.lacks, object: slices.Clone(object)}
	c.shapes.add(x)
	r.Identity.StateShape, r.lacks = x.text, Digest{}
	return nil
}

// complete gives a decoded record its shape, if it lacks that.
func (c *recordCodec) complete(ctx context.Context, objects Objects, r *Record) error {
	if r.lacks == (Digest{}) {
		return nil
	}
	if x := c.shapes.find(func(x *shape) bool { return x.digest == r.lacks }); x != nil {
		r.Identity.StateShape, r.lacks = x.text, Digest{}
		return nil
	}
	object, err := objects.Get(ctx, shapeKey(r.lacks), Range{})
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%w: start the program that has written the store, which writes it again",
			&MissingError{Object: shapeKey(r.lacks), NamedBy: recordKey(r.Seq)})
	}
	if err != nil {
		return fmt.Errorf("read the types of record %d: %w", r.Seq, err)
	}
	return c.takeShape(r, object)
}

// decode reads the object of a record, and that of its shape.
func (l *Ledger) decode(ctx context.Context, seq uint64, data []byte) (*Record, error) {
	r, err := l.codec.decode(seq, data)
	if err == nil {
		err = l.codec.complete(ctx, l.objects, r)
	}
	if err != nil {
		return nil, err
	}
	return r, nil
}

// storeShape makes the shape of a record durable, unless this ledger has done so.
func (l *Ledger) storeShape(ctx context.Context, r *Record) error {
	x := l.codec.shapeOf(r)
	l.mu.Lock()
	known := x == nil || x.digest == l.shape
	l.mu.Unlock()
	if known {
		return nil
	}
	if err := x.store(ctx, l.objects); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shape = x.digest
	return nil
}

// store replaces other bytes under the name. They are damaged, or another release has compressed the text.
func (x *shape) store(ctx context.Context, objects Objects) error {
	err := CreateOnce(ctx, objects, shapeKey(x.digest), x.object)
	if errors.Is(err, ErrConflict) {
		err = objects.Put(ctx, shapeKey(x.digest), x.object)
	}
	if err != nil {
		return fmt.Errorf("store the types of the app: %w", err)
	}
	return nil
}

// repairShape writes the shape of a record again if the store has lost or damaged it.
func (l *Ledger) repairShape(ctx context.Context, r *Record) error {
	x := l.codec.shapeOf(r)
	if x == nil {
		return nil
	}
	object, err := l.objects.Get(ctx, shapeKey(x.digest), Range{})
	if _, err := present(err); err != nil {
		return fmt.Errorf("look for the types of the app: %w", err)
	}
	if _, _, _, err := readFrame("", shapeMagic, object); err == nil {
		return nil
	}
	return x.store(ctx, l.objects)
}
