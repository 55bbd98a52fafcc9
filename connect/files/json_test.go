package files_test

import (
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
)

func TestLaterFileMayRepeatTheFirstRowOfJSON(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("1.jsonl", "\n"+connecttest.Misnamed+"\n")
	dir.put("2.jsonl", connecttest.Misnamed+"\n")
	connecttest.WantHeader(t, files.NewSource(string(dir), files.JSON[connecttest.Sale](), files.Config{}))
}

func TestLaterFileOfJSONMayNotRenameAKey(t *testing.T) {
	const whole = `{"shop":"a","cents":1}`
	for name, c := range map[string]struct {
		before, later string
		isRefused     bool
	}{
		"renamed":                        {whole, `{"shop":"b","amount":2}`, true},
		"a zero is omitted":              {whole, `{"shop":"b"}`, false},
		"a key is added":                 {whole, `{"shop":"b","cents":2,"till":4}`, false},
		"a key is added beside a zero":   {`{"shop":"a"}`, `{"shop":"b","till":4}`, false},
		"a zero is omitted beside a key": {`{"shop":"a","cents":1,"till":4}`, `{"shop":"b","till":4}`, false},
	} {
		dir := folder(t.TempDir())
		source := func() *files.Source[sale] { return files.NewSource(string(dir), files.JSON[sale](), files.Config{}) }
		dir.put("1.jsonl", c.before+"\n")
		dir.put("2.jsonl", "")
		known := source()
		first := tailOf(t, known, 0)
		first.read()
		dir.put("3.jsonl", c.later+"\n")

		// The verdict is the same in one run, after a restart, and with files that the source knows.
		for _, r := range []*tail{tailOf(t, known, 0), tailOf(t, source(), first.at), tailOf(t, known, first.at)} {
			got := r.read()
			isRefused := strings.Contains(got, `"amount" fills no field`)
			if isRefused != c.isRefused || strings.HasSuffix(got, "end") == c.isRefused {
				t.Errorf("%s: got %s", name, got)
			}
		}
	}
}

func TestEventMayKeepItsLine(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("lines", strings.Join(connecttest.LongRecords(), "\n"))
	format := files.Lines(func(line []byte) ([]byte, error) { return line, nil })
	connecttest.WantFresh(t, files.NewSource(string(dir), format, files.Config{}))
}
