package lifecycle

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/keptwork"
	"github.com/sheaf-go/sheaf/internal/base/plaintext"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
	"golang.org/x/text/transform"
)

// A raw export has a JSON object in each line: a rawHead, a rawLine for each entry, and a rawLine with their number. Bytes are base64.
//
// The head holds the app, its codecs, the source offsets and the events in flight. Messages that wait for
// sinks are not exported. The number at the end lets an import refuse a truncated file.
//
// All formats have the same lines. The number says which format of a store the states may need, so that
// an older release refuses to import them: 1 stands for up to 6, 2 for 7, and so on.
const (
	oldestRawFormat = 1
	newestRawFormat = layout.NewestFormat - rawOffset
	rawOffset       = layout.Level7 - 2
)

type rawHead struct {
	Format     int          `json:"sheaf_export"`
	App        string       `json:"app"`
	AppVersion int          `json:"app_version"`
	KeyCodec   string       `json:"key_codec"`
	StateCodec string       `json:"state_codec"`
	StateShape string       `json:"state_shape"`
	Capacity   int          `json:"vnode_capacity"`
	Cluster    string       `json:"cluster"`
	Epoch      vnode.Epoch  `json:"epoch"`
	Clock      vnode.Millis `json:"clock"`
	Over       bool         `json:"over"`
	Cuts       []rawCut     `json:"cuts"`
	Sent       OnTheirWay   `json:"sent,omitzero"`
	Steering   rawSteering  `json:"steering,omitzero"`

	KeyClock receipt.Clock `json:"key_clock,omitzero"`
	Kept     rawKept       `json:"kept,omitzero"`
}

// rawKept is [ledger.Kept] without its orders, which the export has carried out.
type rawKept struct {
	Keys    uint64 `json:"keys"`
	Shape   string `json:"shape"`
	Retries bool   `json:"retries"`
}

type rawCut struct {
	Source string       `json:"source"`
	At     uint64       `json:"at"`
	Ended  bool         `json:"ended"`
	Log    string       `json:"log"`
	Newest vnode.Millis `json:"newest"`

	Fingerprint uint64       `json:"fingerprint,omitempty,string"`
	CaughtUp    vnode.Millis `json:"caught_up,omitempty"`
}

type rawLine struct {
	Key     *[]byte      `json:"key,omitempty"` // may be empty
	State   []byte       `json:"state,omitempty"`
	Wake    vnode.Millis `json:"wake,omitempty"`
	Receipt bool         `json:"receipt,omitempty"`
	Kept    bool         `json:"kept,omitempty"`
	Entries *int64       `json:"entries,omitempty"`
}

// hasItem reports whether a vnode could load the line as kept work.
func (l *rawLine) hasItem() bool {
	_, err := kept.Read(*l.Key, l.State)
	return l.Receipt && err == nil
}

// ErrRaw says that a stream is no whole raw export.
var ErrRaw = errors.New("not a whole output of sheaf export --raw")

// WriteRaw writes all that a record has sealed, so that [ReadRaw] can read it.
func WriteRaw(
	ctx context.Context, objects backend.Objects, rec *ledger.Record, lines *json.Encoder, progress Progress,
) error {
	id := rec.Identity
	head := rawHead{
		App: id.App, AppVersion: rec.StateVersion,
		KeyCodec: id.KeyCodec, StateCodec: id.StateCodec, StateShape: id.StateShape,
		Capacity: id.Capacity, Cluster: id.Cluster, Epoch: rec.Epoch, Clock: rec.Clock, Over: rec.Over, Cuts: []rawCut{},
		Steering: rawSteeringOf(&rec.Steering), KeyClock: rec.KeyClock,
		Kept: rawKept{rec.Kept.Keys, rec.Kept.Shape, rec.Kept.Retries},
	}
	head.Format = max(oldestRawFormat, int(id.Format)-rawOffset)
	for _, c := range rec.Cuts {
		head.Cuts = append(head.Cuts, rawCut(c))
	}
	var err error
	if head.Sent, err = onTheirWay(ctx, objects, rec); err != nil {
		return err
	}
	if err := lines.Encode(head); err != nil {
		return err
	}
	n := int64(0)
	err = EntriesOf(ctx, objects, rec, progress)(func(e vnode.Entry) error {
		if isDropped(rec, e) {
			return nil
		}
		n++
		return lines.Encode(rawLine{Key: &e.Key, State: e.Value, Wake: e.Wake, Receipt: e.Receipt, Kept: e.Kept})
	})
	if err != nil {
		return err
	}
	return lines.Encode(rawLine{Entries: &n})
}

// isDropped reports whether an entry is kept work that an order of a record is about to end.
func isDropped(rec *ledger.Record, e vnode.Entry) bool {
	if !e.Kept {
		return false
	}
	x, err := kept.Read(e.Key, e.Value)
	return err == nil && keptwork.IsDropped(rec, x)
}

// ReadRaw reads the head of a raw export. The entries of the state read the rest, and fail unless it is whole.
func ReadRaw(from io.Reader) (ledger.Identity, State, error) {
	r := &rawReader{text: plaintext.NewDecoder()}
	r.lines = bufio.NewReaderSize(transform.NewReader(from, r.text), 1<<16)
	var head rawHead
	switch err := next(r, &head); {
	case head.Format > newestRawFormat:
		newer := &backend.FormatError{Object: "the export", Version: uint32(head.Format), Supported: newestRawFormat}
		return ledger.Identity{}, State{}, newer
	case err != nil:
		return ledger.Identity{}, State{}, err
	case head.Format < oldestRawFormat,
		slices.Contains([]string{head.App, head.KeyCodec, head.StateCodec, head.Cluster}, ""):
		return ledger.Identity{}, State{}, r.fault("it does not describe a store")
	}
	if slices.ContainsFunc(slices.Concat(head.Sent.Events...), func(event []byte) bool { return len(event) > vnode.MaxMessage }) {
		return ledger.Identity{}, State{}, r.fault("an event in flight is larger than any that a key can send")
	}
	state := State{Clock: head.Clock, Over: head.Over, Entries: r.entries, Sent: head.Sent, KeyClock: head.KeyClock}
	state.Kept = ledger.Kept{Keys: head.Kept.Keys, Shape: head.Kept.Shape, Retries: head.Kept.Retries}
	state.Steering = head.Steering.steering()
	if why := state.Steering.Check(); why != "" {
		return ledger.Identity{}, State{}, r.fault(why)
	}
	for _, c := range head.Cuts {
		state.Cuts = append(state.Cuts, backend.Cut(c))
	}
	id := ledger.Identity{
		App: head.App, AppVersion: head.AppVersion, KeyCodec: head.KeyCodec, StateCodec: head.StateCodec, StateShape: head.StateShape,
		Capacity: head.Capacity, Cluster: head.Cluster,
	}
	if head.Format > oldestRawFormat {
		id.Format = uint32(head.Format + rawOffset)
	}
	return id, state, nil
}

type rawReader struct {
	text  *plaintext.Decoder
	lines *bufio.Reader
	line  int
	ended bool
}

func (r *rawReader) fault(why string) error {
	return fmt.Errorf("line %d: %s: %w", r.line, why, ErrRaw)
}

// next decodes the next line that is not empty.
func next[T rawHead | rawLine](r *rawReader, into *T) error {
	for {
		text, err := r.lines.ReadBytes('\n')
		if err != nil && err != io.EOF {
			return err
		}
		r.line++
		if text = bytes.TrimSpace(text); len(text) > 0 {
			if err := r.text.Check(text); err != nil {
				return r.fault(err.Error())
			}
			if err := protovalue.ReadStrictJSON(text, into); err != nil {
				return r.fault(err.Error())
			}
			return nil
		}
		if r.ended = err == io.EOF; r.ended {
			return r.fault("the input ends too early")
		}
	}
}

func (r *rawReader) entries(yield func(vnode.Entry) error) error {
	for n := int64(0); ; n++ {
		var line rawLine
		switch err := next(r, &line); {
		case err != nil:
			return err
		case line.Key != nil && len(*line.Key) > vnode.MaxKeyLen:
			return r.fault("its key is too long")
		case line.Key != nil && line.Kept && !line.hasItem():
			return r.fault("its kept work is malformed")
		case line.Key != nil:
			e := vnode.Entry{Key: *line.Key, Value: line.State, Wake: line.Wake, Receipt: line.Receipt, Kept: line.Kept}
			if err := yield(e); err != nil {
				return fmt.Errorf("line %d: %w", r.line, err)
			}
		case line.Entries == nil:
			return r.fault("it has no key")
		case *line.Entries != n:
			return r.fault(fmt.Sprintf("it counts %d entries, and there were %d", *line.Entries, n))
		case next(r, &line) == nil || !r.ended:
			return r.fault("it follows the last line")
		default:
			return nil
		}
	}
}
