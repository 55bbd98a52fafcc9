package natsjs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
)

// A stream must take a message only directly after the one before it. The expected sequence number ensures that for one message in flight.
// For several it does not: a stranger's message can take the number of a refused one, and then the next is accepted.

// method is how a stream takes several messages in order.
type method int

const (
	// singly awaits the acknowledgement of each message. It works on every stream.
	singly method = iota
	// chained makes each message name the id of the one before. Each replica checks that by itself, and stops permanently on a mismatch.
	// Since a stream can gain replicas at any moment, this method is only for a server without a cluster.
	chained
	// batched publishes an atomic batch, which the leader checks before it replicates. The stream must allow that.
	batched
)

func methodFor(info *jetstream.StreamInfo) method {
	switch {
	case info.Config.Replicas <= 1 && (info.Cluster == nil || info.Cluster.Name == ""):
		return chained
	case info.Config.AllowAtomicPublish:
		return batched
	}
	return singly
}

// Bounds of the messages that are published together.
const (
	maxGroup      = 1000 // the server's default for an atomic batch
	maxGroupBytes = 4 << 20
)

// Headers of an atomic batch.
const (
	batchID       = "Nats-Batch-Id"
	batchSequence = "Nats-Batch-Sequence"
	batchCommit   = "Nats-Batch-Commit"
)

// outgoing is an encoded message of an output.
type outgoing struct {
	encoded  *nats.Msg
	output   string
	position sheaf.MessagePosition
}

// isCondition reports whether the sink drops an encoder's header. A forwarded message has such headers from its first stream.
func isCondition(name string) bool {
	return strings.HasPrefix(name, "Nats-Expected-") || strings.HasPrefix(name, "Nats-Batch-") || name == jetstream.MsgIDHeader
}

// message returns a copy with the sink's headers. Only the named stream takes it, or any stream if the name is empty.
func (o outgoing) message(stream, id string) *nats.Msg {
	m := &nats.Msg{Subject: o.encoded.Subject, Data: o.encoded.Data, Header: nats.Header{}}
	for name, values := range o.encoded.Header {
		if !isCondition(name) {
			m.Header[name] = values
		}
	}
	m.Header.Set(OutputHeader, url.QueryEscape(o.output))
	m.Header.Set(PositionHeader, o.position.String())
	if stream != "" {
		m.Header.Set(jetstream.ExpectedStreamHeader, stream)
	}
	m.Header.Set(jetstream.MsgIDHeader, id)
	return m
}

func (o outgoing) failed(err error) error {
	return fmt.Errorf("message %v on subject %.200q: %w", o.position, o.encoded.Subject, err)
}

// publisher appends messages at a bookmark, and moves it.
type publisher struct {
	*bookmark
	async     jetstream.JetStream // not the program's, in which unanswered messages would pile up
	listeners *listeners
}

func newPublisher(b *bookmark, l *listeners) (publisher, error) {
	if err := b.in.connected(); err != nil {
		return publisher{}, err
	}
	async, err := jetstream.New(b.in.js.Conn())
	return publisher{b, async, l}, err
}

func (p publisher) close() { p.async.CleanupPublisher() }

func (p publisher) publish(ctx context.Context, all []outgoing) error {
	listens, err := p.listeners.inStep(ctx, p.bookmark, all)
	if err != nil {
		return err
	}
	defer p.in.waitsTo(ctx, "publish messages")()
	if listens {
		return p.publishForListeners(ctx, all)
	}
	switch method := methodFor(p.info); {
	case len(all) < 2:
	case method == chained && p.in.js.Conn().ConnectedClusterName() == "": // the server may have joined a cluster since Resume
		return p.chain(ctx, p.in.name, all)
	case method == batched:
		// A refusal does not say which message is to blame. If the batch was stored after all, the first single message is fenced.
		if err := p.batch(ctx, all); err == nil || errors.Is(err, ErrFenced) || ctx.Err() != nil {
			return err
		}
	}
	for i := range all {
		if err := p.chain(ctx, p.in.name, all[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// publishForListeners publishes with no condition but the sequence number, so it checks itself that no other stream gets the subject.
func (p publisher) publishForListeners(ctx context.Context, all []outgoing) error {
	for i, o := range all {
		if !overlapsAny(p.info.Config.Subjects, o.encoded.Subject) {
			return o.failed(errors.New("the stream lacks that subject"))
		}
		if err := p.chain(ctx, "", all[i:i+1]); err != nil {
			return err
		}
	}
	_, err := p.listeners.inStep(ctx, p.bookmark, all)
	return err
}

// chain publishes messages without waiting between them. The server takes none after one that is refused or lost.
func (p publisher) chain(ctx context.Context, stream string, all []outgoing) (unsent error) {
	var sent []jetstream.PubAckFuture
	chain, before := rand.Text(), ""
	for i, o := range all {
		id := fmt.Sprint(chain, "-", i)
		ack, err := p.async.PublishMsgAsync(o.message(stream, id), jetstream.WithRetryAttempts(0),
			jetstream.WithExpectLastSequence(p.Sequence+uint64(i)), jetstream.WithExpectLastMsgID(before))
		if err != nil {
			unsent = o.failed(err)
			break
		}
		sent, before = append(sent, ack), id
	}
	for i, ack := range sent {
		if err := p.in.await(ctx, ack); err != nil {
			return all[i].failed(err)
		}
		p.advance(all[i : i+1])
	}
	return unsent
}

// batch publishes messages of which the stream takes all or none.
func (p publisher) batch(ctx context.Context, all []outgoing) error {
	id := rand.Text()
	numbered := func(i int) *nats.Msg {
		m := all[i].message(p.in.name, fmt.Sprint(id, "-", i))
		m.Header.Set(batchID, id)
		m.Header.Set(batchSequence, strconv.Itoa(i+1))
		if i == 0 {
			m.Header.Set(jetstream.ExpectedLastSeqHeader, strconv.FormatUint(p.Sequence, 10))
		}
		return m
	}
	last := len(all) - 1
	for i := range last {
		if err := p.in.js.Conn().PublishMsg(numbered(i)); err != nil {
			return err
		}
	}
	commit := numbered(last)
	commit.Header.Set(batchCommit, "1")
	ack, err := p.async.PublishMsgAsync(commit, jetstream.WithRetryAttempts(0))
	if err != nil {
		return err
	}
	if err := p.in.await(ctx, ack); err != nil {
		return err
	}
	p.advance(all)
	return nil
}

func (p publisher) advance(stored []outgoing) {
	p.Sequence += uint64(len(stored))
	p.Position = stored[len(stored)-1].position.String()
}

func (s stream) await(ctx context.Context, ack jetstream.PubAckFuture) error {
	const otherStream, wrongLastID, sequenceInFlight jetstream.ErrorCode = 10060, 10070, 10164
	ctx, cancel := s.patient(ctx)
	defer cancel()
	select {
	case stored := <-ack.Ok():
		if stored.Stream != s.name {
			return fmt.Errorf("stream %q has taken it: give the subject back to the sink's stream", stored.Stream)
		}
		return nil
	case err := <-ack.Err():
		if e, is := errors.AsType[*jetstream.APIError](err); is {
			switch e.ErrorCode {
			case jetstream.JSErrCodeStreamWrongLastSequence, wrongLastID, sequenceInFlight:
				return ErrFenced
			}
		}
		if errors.Is(err, jetstream.ErrNoStreamResponse) || errors.Is(err, &jetstream.APIError{ErrorCode: otherStream}) {
			return fmt.Errorf("%w: the stream lacks that subject, or a leader", err)
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
