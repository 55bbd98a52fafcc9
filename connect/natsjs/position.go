package natsjs

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
)

// Headers of the messages of a [Sink].
const (
	OutputHeader   = "Sheaf-Output"   // the name of the output, escaped as in a URL's query
	PositionHeader = "Sheaf-Position" // see [sheaf.ParseMessagePosition]
)

const bucket = "sheaf_positions"

// mark says which position an output had when its stream ended at a sequence number. That stays true, so a late write of a mark does no harm.
type mark struct {
	Sequence uint64 `json:"sequence"`
	Position string `json:"position"`
}

// bookmark is the position of an output. The headers of its messages decide, and a mark in a bucket outlives these.
type bookmark struct {
	mark
	in     stream
	method method
	marks  jetstream.KeyValue
	key    string
	saved  *mark // as read; nil if the bucket has none
}

// bookmarkAtEnd returns a bookmark without a position.
func (s stream) bookmarkAtEnd(ctx context.Context, output string) (*bookmark, error) {
	info, err := s.info(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.patient(ctx)
	defer cancel()
	marks, err := s.js.KeyValue(ctx, bucket)
	if errors.Is(err, jetstream.ErrBucketNotFound) {
		marks, err = s.js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: bucket, Replicas: info.Config.Replicas, MaxBytes: 16 << 20})
	}
	if err != nil {
		return nil, fmt.Errorf("open or create the key-value bucket %s: %w", bucket, err)
	}
	key := fmt.Sprintf("%.16x.%d", sha256.Sum256([]byte(s.name+" "+output)), info.Created.UnixNano())
	return &bookmark{mark: mark{Sequence: info.State.LastSeq}, in: s, method: methodFor(info), marks: marks, key: key}, nil
}

func (b *bookmark) load(ctx context.Context) error {
	ctx, cancel := b.in.patient(ctx)
	defer cancel()
	entry, err := b.marks.Get(ctx, b.key)
	if err == nil {
		err = json.Unmarshal(entry.Value(), &b.saved)
	}
	if err != nil && !errors.Is(err, jetstream.ErrKeyNotFound) {
		return fmt.Errorf("read key %s of bucket %s: %w", b.key, bucket, err)
	}
	return nil
}

// save writes no mark again: a sink that is tried again and again would overwrite what an operator sets.
func (b *bookmark) save(ctx context.Context) error {
	if b.saved != nil && *b.saved == b.mark {
		return nil
	}
	ctx, cancel := b.in.patient(ctx)
	defer cancel()
	value, _ := json.Marshal(b.mark) // a number and a text
	if _, err := b.marks.Put(ctx, b.key, value); err != nil {
		return fmt.Errorf("write key %s of bucket %s: %w", b.key, bucket, err)
	}
	return nil
}

// positionAt returns the position of an output at a bookmark: that of its newest message behind the saved mark, or else the mark's.
func (s stream) positionAt(ctx context.Context, b *bookmark, output string) (sheaf.MessagePosition, error) {
	if err := b.load(ctx); err != nil {
		return sheaf.MessagePosition{}, err
	}
	saved := b.saved
	known := saved != nil && saved.Sequence <= b.Sequence
	if !known { // the output is new, or the bucket or the end of the stream is lost: Sheaf refuses a position that is too low
		saved = &mark{Sequence: max(b.Sequence, 1) - 1}
	}
	for seq := b.Sequence; seq > saved.Sequence; seq-- {
		switch m, err := s.find(ctx, query{Sequence: seq}); {
		case err != nil:
			return sheaf.MessagePosition{}, err
		case m == nil && known:
			return sheaf.MessagePosition{}, fmt.Errorf("message %d was deleted before its position was noted: call Sink.SetPosition with that of "+
				"the last message that consumers got, or with %q to repeat up to %d", seq, saved.Position, seq-saved.Sequence)
		case m != nil:
			if h, err := nats.DecodeHeadersMsg(m.Header); err == nil && h.Get(OutputHeader) == url.QueryEscape(output) {
				return sheaf.ParseMessagePosition(h.Get(PositionHeader))
			}
		}
	}
	return sheaf.ParseMessagePosition(saved.Position)
}
