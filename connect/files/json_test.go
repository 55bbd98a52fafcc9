package files_test

import (
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
)

func TestOnlyTheFirstRowOfJSONIsAHeader(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("1.jsonl", "\n"+connecttest.Misnamed+"\n")
	dir.put("2.jsonl", connecttest.Misnamed+"\n")
	connecttest.WantHeader(t, files.NewSource(string(dir), files.JSON[connecttest.Sale](), files.Config{}))
}

func TestEventMayKeepItsLine(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("lines", strings.Join(connecttest.LongRecords(), "\n"))
	format := files.Lines(func(line []byte) ([]byte, error) { return line, nil })
	connecttest.WantFresh(t, files.NewSource(string(dir), format, files.Config{}))
}
