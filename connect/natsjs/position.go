package natsjs

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
)

// Headers of the messages of a [Sink].
const (
	OutputHeader   = "Sheaf-Output"   // the name of the output, escaped as in a URL's query
	PositionHeader = "Sheaf-Position" // see [sheaf.ParseMessagePosition]
)

const bucket = "sheaf_positions"

var errSearching = errors.New("the NATS sink searches the messages of other publishers for its own last one: give each output its own stream")

// mark says which position an output had when its stream ended at a sequence number. That stays true, so a late write of a mark does no harm.
type mark struct {
	Sequence uint64 `json:"sequence"`
	Position string `json:"position"`
	// Ceiling is above the sequence number of every message of the output, stored or in flight. It is 0
	// unless the stream has had delete markers. A ceiling does not stay true, so a mark that has one
	// replaces only the revision that its writer knows.
	Ceiling uint64 `json:"ceiling,omitempty"`
}

// bookmark is the position of an output. The headers of its messages decide, and a mark in a bucket outlives these.
type bookmark struct {
	mark
	in       stream
	info     *jetstream.StreamInfo // as of the bookmark's creation
	marks    jetstream.KeyValue
	prefix   string // of the output's keys, each of which ends with a time of creation of the stream
	saved    *mark  // as last read or written; nil if the key has none
	revision uint64 // of saved, in the bucket
}

// bookmarkAtEnd returns a bookmark without a position.
func (s stream) bookmarkAtEnd(ctx context.Context, output string) (*bookmark, error) {
	info, err := s.info(ctx)
	if err != nil {
		return nil, err
	}
	if info.Config.NoAck || info.Config.Mirror != nil {
		return nil, fmt.Errorf("%w: a mirror, or a stream with NoAck, acknowledges no message: use another stream", ErrConfig)
	}
	marks, err := ask(ctx, s, "open or create the key-value bucket "+bucket, func(ctx context.Context) (jetstream.KeyValue, error) {
		marks, err := s.js.KeyValue(ctx, bucket)
		if errors.Is(err, jetstream.ErrBucketNotFound) {
			return s.js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: bucket, Replicas: info.Config.Replicas, MaxBytes: 16 << 20})
		}
		return marks, err
	})
	if err != nil {
		return nil, err
	}
	prefix := fmt.Sprintf("%.16x.", sha256.Sum256([]byte(s.name+" "+output)))
	return &bookmark{mark: mark{Sequence: info.State.LastSeq}, in: s, info: info, marks: marks, prefix: prefix}, nil
}

func (b *bookmark) key(created time.Time) string { return fmt.Sprint(b.prefix, created.UnixNano()) }

// load returns the saved mark; nil if there is none. If the stream's time of creation has moved, the mark is under an earlier key.
func (b *bookmark) load(ctx context.Context) (*mark, error) {
	saved, entry, err := b.read(ctx, b.info.Created)
	if err != nil {
		return nil, err
	}
	if saved != nil {
		b.saved, b.revision = saved, entry.Revision()
		return saved, nil
	}
	created, err := b.formerCreation(ctx)
	if err != nil || created.IsZero() {
		return nil, err
	}
	former, entry, err := b.read(ctx, created)
	if former == nil || !(&identity{created, former.Sequence, entry.Created()}).matches(b.info) {
		return nil, err
	}
	return former, nil
}

// read returns the mark for a time of creation, and its entry in the bucket; nil if there is none.
func (b *bookmark) read(ctx context.Context, created time.Time) (saved *mark, _ jetstream.KeyValueEntry, _ error) {
	key := b.key(created)
	entry, err := ask(ctx, b.in, "read key "+key+" of bucket "+bucket, func(ctx context.Context) (jetstream.KeyValueEntry, error) { return b.marks.Get(ctx, key) })
	if errors.Is(err, jetstream.ErrKeyNotFound) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if err := json.Unmarshal(entry.Value(), &saved); err != nil {
		return nil, nil, fmt.Errorf("read key %s of bucket %s: %w", key, bucket, err)
	}
	return saved, entry, nil
}

// formerCreation returns the latest time of creation for which the output has a key; zero if it has none. The bucket's own method
// for listing keys would need the permission to create a consumer.
func (b *bookmark) formerCreation(ctx context.Context) (latest time.Time, _ error) {
	prefix := "$KV." + bucket + "." + b.prefix
	request, _ := json.Marshal(map[string]string{"subjects_filter": prefix + "*"}) // a text
	info, err := call[jetstream.StreamInfo](ctx, b.in, "list the keys of bucket "+bucket, "STREAM.INFO.KV_"+bucket, request)
	for subject := range info.State.Subjects {
		if n, err := strconv.ParseInt(strings.TrimPrefix(subject, prefix), 10, 64); err == nil && time.Unix(0, n).After(latest) {
			latest = time.Unix(0, n)
		}
	}
	return latest, err
}

// save writes no mark again: a sink that is tried again and again would overwrite what an operator sets.
func (b *bookmark) save(ctx context.Context) error {
	if b.saved != nil && *b.saved == b.mark {
		return nil
	}
	defer b.in.waitsTo(ctx, "write to the key-value bucket "+bucket)()
	ctx, cancel := b.in.patient(ctx)
	defer cancel()
	key := b.key(b.info.Created)
	revision, err := b.write(ctx, key)
	if errors.Is(err, jetstream.ErrKeyExists) { // it has another revision
		err = ErrFenced
	}
	if err != nil {
		return fmt.Errorf("write key %s of bucket %s: %w", key, bucket, err)
	}
	b.saved, b.revision = new(b.mark), revision
	return nil
}

func (b *bookmark) write(ctx context.Context, key string) (revision uint64, err error) {
	value, _ := json.Marshal(b.mark) // numbers and a text
	switch {
	case b.Ceiling == 0:
		return b.marks.Put(ctx, key, value)
	case b.saved == nil:
		return b.marks.Create(ctx, key, value)
	}
	return b.marks.Update(ctx, key, value, b.revision)
}

// resume returns a bookmark at the end of the stream with the position of an output, and saves it.
func (s stream) resume(ctx context.Context, output string) (b *bookmark, at sheaf.MessagePosition, err error) {
	b, err = s.bookmarkAtEnd(ctx, output)
	if err != nil {
		return nil, at, err
	}
	saved, err := b.load(ctx)
	if err != nil {
		return nil, at, err
	}
	at, err = s.positionAt(ctx, b.Sequence, saved, output)
	if err != nil {
		return nil, at, err
	}
	b.Position = at.String()
	if saved != nil {
		b.Ceiling = saved.Ceiling // messages of an old coordinator may be in flight
	}
	b.beginCeiling()
	return b, at, b.save(ctx)
}

// beginCeiling gives the bookmark a ceiling if it has none and its stream needs one.
func (b *bookmark) beginCeiling() {
	if b.Ceiling == 0 && b.info.Config.SubjectDeleteMarkerTTL > 0 {
		b.Ceiling = b.Sequence + 1
	}
}

// positionAt returns the position of an output at an end of the stream: the position of its newest message
// after the saved mark, or else of that mark.
func (s stream) positionAt(ctx context.Context, end uint64, saved *mark, output string) (sheaf.MessagePosition, error) {
	defer waiting.For(ctx, errSearching)()
	known := saved != nil && saved.Sequence <= end
	if !known { // the output is new, or the bucket or the end of the stream is lost: Sheaf refuses a position that is too low
		saved = &mark{Sequence: max(end, 1) - 1}
	}
	if saved.Ceiling > 0 {
		end = min(end, saved.Ceiling-1)
	}
	for seq := end; seq > saved.Sequence; seq-- {
		switch m, err := s.find(ctx, query{Sequence: seq}); {
		case err != nil:
			return sheaf.MessagePosition{}, err
		case m == nil && known:
			return sheaf.MessagePosition{}, fmt.Errorf("message %d was deleted before its position was noted: call Sink.SetPosition with the position of "+
				"the last message that consumers got, or with %q, after which they get up to %d messages twice", seq, saved.Position, seq-saved.Sequence)
		case m != nil:
			if h := m.headers(); h.Get(OutputHeader) == url.QueryEscape(output) {
				return sheaf.ParseMessagePosition(h.Get(PositionHeader))
			}
		}
	}
	return sheaf.ParseMessagePosition(saved.Position)
}
