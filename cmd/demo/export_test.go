package main

import (
	"context"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

// EpochFile is the object that --out gets for each epoch.
type EpochFile = epochFile

// Demo runs a command line and returns the exit code.
func Demo(args []string, s cli.Streams) int { return demo(args, s) }

// RunThrough is demo run, except that through opens the text of the input, given the function that would open it.
func RunThrough(args []string, s cli.Streams, through func(open func() (io.ReadCloser, error)) (io.ReadCloser, error)) int {
	run := func(args []string, s cli.Streams) error {
		var o options
		f := cli.NewFlags("demo run", aboutRun)
		o.register(f)
		f.DurationVar(&o.sealTimeout, "seal-timeout", 0, "time after which an epoch is tried again")
		if err := o.parse(f, args, s); err != nil {
			return err
		}
		config, in, err := o.open()
		if err != nil {
			return err
		}
		text := func() (io.ReadCloser, error) { return through(in.text) }
		return o.count(context.Background(), config, &input{name: "the test's input", id: in.id, file: text}, s)
	}
	return cli.Program{Name: "demo", Commands: []cli.Command{{Name: "run", Run: run}}}.Run(args, s)
}

// EpochFileName returns the name of the object of an epoch.
func EpochFileName(e sheaf.Epoch) string { return epochFileName(e) }

// DrawPicture draws the progress and the owners of the vnodes.
func DrawPicture(rows, all int64, owners, ids []string) string {
	return drawPicture(rows, all, owners, ids)
}

// text opens the text of a plain input, or of one in zstd.
func (in *input) text() (io.ReadCloser, error) {
	file, err := in.file()
	if err != nil || !strings.HasSuffix(in.name, ".zst") {
		return file, err
	}
	unzip, err := zstd.NewReader(file, zstd.WithDecoderConcurrency(1)) // so it needs no Close
	return struct {
		io.Reader
		io.Closer
	}{unzip, file}, err
}

// TextOf returns the text of an input; of the sample if path is empty.
func TextOf(path string) ([]byte, error) {
	in, err := openInput(path)
	if err != nil {
		return nil, err
	}
	text, err := in.text()
	if err != nil {
		return nil, err
	}
	defer text.Close()
	return io.ReadAll(text)
}

// ReadPart reads the rows of a part of an input behind an offset, in steps of so many rows.
func ReadPart(ctx context.Context, path string, i, n int, offset uint64, step int) (all []Flight, err error) {
	in, err := openInput(path)
	if err != nil {
		return nil, err
	}
	rows, err := part{input: in, i: i, n: n, fail: func(error) {}, log: zap.NewNop()}.Open(ctx, offset)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for into := make([]Flight, step); ; {
		read, err := rows.Read(ctx, into, nil)
		all = append(all, into[:read]...)
		if err == io.EOF {
			return all, nil
		}
		if err != nil {
			return all, err
		}
	}
}

// App returns the app of the demo.
func App(sink sheaf.Sink[Board]) sheaf.App[string, Flight, Stats] { return app(sink) }
