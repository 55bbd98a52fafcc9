package files_test

import (
	"log"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/connect/files"
)

func TestSubfolderWithDataIsNamedOnce(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	synctest.Test(t, func(t *testing.T) {
		dir := folder(t.TempDir())
		for _, name := range []string{"day", "notes", ".done"} {
			check(os.Mkdir(dir.path(name), 0o777))
		}
		dir.put("1.csv", header+"a,1\n")
		dir.put("notes/a.txt", "text")
		dir.put(".done/0.csv", header)
		source := files.NewSource(string(dir), files.CSV[sale](), files.Config{Follow: true, Pattern: "*.csv"})
		r := tailOf(t, source, 0)
		wantText(t, "the folder", r.read(), "{a 1}")
		wantText(t, "the log", logged.String(), "")

		dir.put("day/2.csv", header+"b,2\n")
		for range 3 {
			synctest.Sleep(time.Minute)
			wantText(t, "the subfolder", r.read(), "")
		}
		if got := logged.String(); strings.Count(got, dir.path("day")) != 1 {
			t.Errorf("got the log %q, want one warning", got)
		}
	})
}
