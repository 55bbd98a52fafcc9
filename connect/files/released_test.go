package files_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedPositionsContinue opens the store, the input and the output that each release left at a crash. The input is a
// trimmed folder, so a position depends on its hidden file and on the checksum of the rows.
func TestReleasedPositionsContinue(t *testing.T) {
	t.Parallel()
	for _, input := range []releasedInput{
		{extension: "csv", header: "n\r\n", row: "%d\r\n", format: files.CSV[releasedRow]()},
		{extension: "jsonl", row: "{\"n\": %d}\n", format: files.JSON[releasedRow]()},
	} {
		releasetest.Script{
			Name: input.extension, Virtual: true,
			Write: func(t *testing.T, dir string) { input.connector(t, dir).Write(t, dir) },
			Continue: func(t *testing.T, dir, _ string) {
				if _, err := os.Stat(input.path(dir, 1)); !os.IsNotExist(err) {
					t.Fatalf("the first file is not trimmed: %v", err)
				}
				input.connector(t, dir).Continue(t, dir)
			},
		}.Run(t)
	}
}

type releasedRow struct{ N int }

// releasedNumbers is a source of the numbers in the rows, since CSV makes only structs.
type releasedNumbers struct{ sheaf.Source[releasedRow] }

func (s releasedNumbers) Open(ctx context.Context, position uint64) (sheaf.Reader[int], error) {
	r, err := s.Source.Open(ctx, position)
	return releasedReader{r}, err
}

type releasedReader struct{ sheaf.Reader[releasedRow] }

func (r releasedReader) Read(ctx context.Context, into []int, positions []uint64) (int, error) {
	rows := make([]releasedRow, len(into))
	n, err := r.Reader.Read(ctx, rows, positions)
	for i, row := range rows[:n] {
		into[i] = row.N
	}
	return n, err
}

// releasedInput is a folder whose files have three rows each.
type releasedInput struct {
	extension, header, row string
	format                 files.Format[releasedRow]
}

func (r releasedInput) path(dir string, n int) string {
	return filepath.Join(dir, "in", fmt.Sprintf("%d.%s", (n-1)/3, r.extension))
}

func (r releasedInput) connector(t *testing.T, dir string) releasetest.Connector {
	for _, folder := range []string{"in", "out"} {
		releasetest.Must(t, os.MkdirAll(filepath.Join(dir, folder), 0o777))
	}
	var source *files.Source[releasedRow]
	return releasetest.Connector{
		Append: func(n int) {
			text := fmt.Sprintf(r.row, n)
			if n%3 == 1 {
				text = r.header + text
			}
			file, err := os.OpenFile(r.path(dir, n), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666)
			releasetest.Must(t, err)
			_, err = file.WriteString(text)
			releasetest.Must(t, err)
			releasetest.Must(t, file.Close())
		},
		Attach: func(in *releasetest.Instance) {
			source = files.NewSource(filepath.Join(dir, "in"), r.format, files.Config{Follow: true})
			_, err := in.Attach(t.Context(), "numbers", releasedNumbers{source})
			releasetest.Must(t, err)
		},
		Midway: func(in *releasetest.Instance) { releasetest.Must(t, source.Trim(t.Context(), in.Cuts()[0].At)) },
		Sink: func() sheaf.Sink[int] {
			store, err := backend.OpenURL(t.Context(), "file:///"+strings.TrimPrefix(filepath.ToSlash(dir), "/")+"/out")
			releasetest.Must(t, err)
			t.Cleanup(func() { store.Close() })
			return files.NewSink[int](store.Objects())
		},
		Taken: func() []int { return releasedOutput(t, filepath.Join(dir, "out", "odd+%2526+even")) }, // the disk escapes the "%" again
	}
}

// releasedOutput reads the files of a sink as a consumer does who relies on their names and on the form of their lines.
func releasedOutput(t *testing.T, folder string) (all []int) {
	for number := 1; ; number++ {
		text, err := os.ReadFile(filepath.Join(folder, fmt.Sprintf("%020d.jsonl", number)))
		if os.IsNotExist(err) {
			return all
		}
		releasetest.Must(t, err)
		for line := range strings.Lines(string(text)) {
			var fields map[string]json.RawMessage // a struct would accept the names in any case
			releasetest.Must(t, json.Unmarshal([]byte(line), &fields))
			var position string
			releasetest.Must(t, json.Unmarshal(fields["position"], &position))
			_, err := sheaf.ParseMessagePosition(position)
			releasetest.Must(t, err)
			var n int
			releasetest.Must(t, json.Unmarshal(fields["value"], &n))
			all = append(all, n)
		}
	}
}
