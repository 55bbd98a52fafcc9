package storetool

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/vnode"
)

const aboutExport = `Prints every key of a state with what is kept of it and the time of its wake-up, a JSON object a line, as of the newest sealed
epoch. Bytes are printed as base64. So is a state that the program encodes with a codec of its own, since only the program can
decode it. In text that is not UTF-8, each wrong byte is printed as U+FFFD and two hex digits.`

func export(args []string, s cli.Streams) error {
	f := cli.NewFlags("sheaf export", aboutExport)
	epoch := f.Uint64("epoch", 0, "an older `N` that is still retained or pinned")
	config, err := parse(f, args, s)
	if err != nil {
		return err
	}
	ctx := context.Background()
	return cli.Read(ctx, config, func(state *cli.State) error {
		warnOfLostEnd(ctx, state, s)
		rec, err := recordOf(ctx, state.Ledger, state.Newest, vnode.Epoch(*epoch))
		if err != nil {
			return err
		}
		if err := writeStates(ctx, state.Objects, rec, s); err != nil {
			return fmt.Errorf("export epoch %d: %w", rec.Epoch, err)
		}
		return nil
	})
}

// recordOf returns the newest record, up to newest, that seals epoch e, or the record that a pin keeps for it. Epoch 0 means
// newest.
func recordOf(ctx context.Context, ledger *backend.Ledger, newest *backend.Record, e vnode.Epoch) (*backend.Record, error) {
	if p, found := newest.PinOf(e); found {
		return ledger.Pinned(ctx, newest, p)
	}
	var there []string
	for rec, err := range ledger.Retained(ctx, newest) {
		switch {
		case err != nil:
			return nil, fmt.Errorf("look for epoch %d: %w", e, err)
		case e == 0 || rec.Epoch == e:
			return rec, nil
		}
		if n := fmt.Sprint(rec.Epoch); len(there) == 0 || there[len(there)-1] != n {
			there = append(there, n)
		}
	}
	return nil, fmt.Errorf("epoch %d is neither retained nor pinned; these are: %s", e, strings.Join(there, " "))
}

// exported is a line of an export.
type exported struct {
	Key   any    `json:"key"`
	State any    `json:"state"`
	Wakes string `json:"wakes,omitempty"` // time of the key's wake-up; package json refuses times after the year 9999
}

// writeStates prints all keys of a record's sealed epoch.
func writeStates(ctx context.Context, objects backend.Objects, rec *backend.Record, s cli.Streams) error {
	readKey, err := keyReader(rec.Identity.KeyCodec)
	if err != nil {
		return err
	}
	readState, err := valueReader(rec.Identity.StateCodec, s.Notes)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(s.Out, 1<<16)
	lines := cli.JSON(buffered)
	lines.SetEscapeHTML(false)
	err = backend.Export(ctx, objects, rec, func(_ vnode.ID, e vnode.Entry) error {
		key, err := readKey(e.Key)
		if err != nil {
			return err
		}
		line := exported{Key: key}
		if e.Wake != 0 {
			line.Wakes = e.Wake.Time().Format(time.RFC3339Nano)
		}
		if line.State, err = readState(e.Value); err == nil {
			err = lines.Encode(line)
		}
		if err != nil {
			return fmt.Errorf("key %s: %w", cli.Text(fmt.Sprint(key)), err)
		}
		return nil
	})
	return errors.Join(err, buffered.Flush())
}

// valueReader returns the function that decodes states for package json. States of an app's own codec stay bytes, and a note
// says so.
func valueReader(codec string, notes io.Writer) (func(encoded []byte) (any, error), error) {
	if codec != vnode.CBOR[int]().ID() {
		fmt.Fprintf(notes, "sheaf: the program encodes its states with its own codec %q: they are printed as base64\n", codec)
		return func(b []byte) (any, error) { return b, nil }, nil
	}
	r, err := newStateReader()
	return func(b []byte) (any, error) {
		if err := r.mode.Wellformed(b); err != nil {
			return nil, err
		}
		return r.read(b)
	}, err
}
