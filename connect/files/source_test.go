package files_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/files"
	"github.com/sheaf-go/sheaf/sheaftest"
)

const header = "shop,cents\n"

type folder string

func (f folder) path(name string) string { return filepath.Join(string(f), name) }
func (f folder) put(name, text string)   { check(os.WriteFile(f.path(name), []byte(text), 0o666)) }
func (f folder) move(from, to string)    { check(os.Rename(f.path(from), f.path(to))) }

func (f folder) add(name, text string) {
	file := must(os.OpenFile(f.path(name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666))
	must(file.WriteString(text))
	check(file.Close())
}

func (f folder) follow(name string) *files.Source[sale] {
	return files.NewSource(f.path(name), files.CSV[sale](), files.Config{Follow: true})
}

// tail is a reader and its position.
type tail struct {
	t      *testing.T
	reader sheaf.Reader[sale]
	at     uint64
	err    error
}

func tailOf(t *testing.T, s *files.Source[sale], at uint64) *tail {
	r, err := s.Open(t.Context(), at)
	if err == nil {
		t.Cleanup(func() { check(r.Close()) })
	}
	return &tail{t, r, at, err}
}

// read prints the events until the reader waits or fails.
func (r *tail) read() (all string) {
	for r.err == nil {
		events, positions := make([]sale, 2), make([]uint64, 2)
		n, err := r.reader.Read(r.t.Context(), events, positions)
		for i := range n {
			all, r.at = all+fmt.Sprint(events[i]), positions[i]
		}
		if _, is := errors.AsType[*sheaf.Progress](err); is {
			return all
		}
		r.err = err
	}
	switch {
	case r.err == io.EOF:
		return all + "end"
	case errors.Is(r.err, files.ErrChanged):
		return all + "refused"
	}
	return all + "!" + r.err.Error()
}

func TestEveryKindOfFileIsASource(t *testing.T) {
	dir, table, lines := folder(t.TempDir()), header, ""
	for i := range 100 {
		table += fmt.Sprintf("%0400d,%d\n", i, i)
		lines += fmt.Sprintf("{\"shop\":\"%0400d\"}\n", i)
	}
	dir.put("1.csv", table+"bad\n")
	dir.put("2.csv", "")
	dir.put("3.csv.gz", gzipped(table))
	dir.put("4.csv.zst", zstded(table))
	dir.put("0.jsonl", lines)
	synctest.Test(t, func(t *testing.T) {
		for _, follow := range []bool{false, true} {
			config := files.Config{Follow: follow, Pattern: "*.csv*"}
			sheaftest.Source(t, files.NewSource(string(dir), files.CSV[sale](), config), 300)
			sheaftest.Source(t, files.NewSource(dir.path("0.jsonl"), files.JSON[sale](), config), 100)
		}
	})
}

// Stores hold positions, so they must be the same in every release.
func TestPositionsStay(t *testing.T) {
	dir := folder(t.TempDir())
	dir.put("f", "title\n"+header+"a,1\r\n,\n\"b\r\nc\", 2\n")
	r := tailOf(t, dir.follow("f"), 0)
	r.read()
	wantText(t, "position", fmt.Sprintf("%#x", r.at), "0xae256e4")
	dir.add("f", "d,3\n")
	wantText(t, "after skip-event", tailOf(t, dir.follow("f"), r.at+1).read(), "{d 3}")
}

func TestFileThatGrowsByteByByteIsReadOnce(t *testing.T) {
	for _, pack := range []func(string) string{plain, gzipped, zstded, utf16} {
		synctest.Test(t, func(t *testing.T) {
			dir, text, got := folder(t.TempDir()), pack("shop,cents\r\n\"ä\nb\",12\r\nc,34\nd,5"), ""
			r := tailOf(t, dir.follow(""), 0)
			for i := range len(text) {
				dir.add("1", text[i:i+1])
				got += r.read()
			}
			wantText(t, text, got, "{ä\nb 12}{c 34}")
			dir.put("2", "cents;shop\n6;e\n")
			wantText(t, "the next file", r.read(), "{d 5}{e 6}")
		})
	}
}

func TestChangesAreFollowedOrRefused(t *testing.T) {
	const old = header + "b,2\nc,3\n"
	for name, c := range map[string]struct {
		change         func(folder)
		file, inFolder string
	}{
		"cut":                     {func(f folder) { f.put("5", header) }, "refused", "refused"},
		"cut and regrown":         {func(f folder) { f.put("5", header+"x,2\nc,3\nd,4\n") }, "refused", "refused"},
		"sorted":                  {func(f folder) { f.put("n", header+"c,3\nb,2\n"); f.move("n", "5") }, "refused", "refused"},
		"saved with more":         {func(f folder) { f.put("n", old+"d,4\n"); f.move("n", "5") }, "{d 4}", "{d 4}"},
		"other line ends":         {func(f folder) { f.put("5", strings.ReplaceAll(old+"d,4\n", "\n", "\r\n")) }, "{d 4}", "{d 4}"},
		"rotated":                 {func(f folder) { f.add("5", "d,4\n"); f.move("5", "4"); f.put("5", header+"e,5\n") }, "refused", "{d 4}{e 5}"},
		"copied and cut":          {func(f folder) { f.put("4", gzipped(old)); f.put("5", header+"e,5\n") }, "refused", "{e 5}"},
		"rotated to a later name": {func(f folder) { f.move("5", "5.1"); f.put("5", header+"e,5\nf,6\n") }, "refused", "refused"},
		"half compressed":         {func(f folder) { f.put("5.gz", gzipped(old)) }, "", ""},
		"late file":               {func(f folder) { f.put("2", header+"x,1\n") }, "", "refused"},
		"late row":                {func(f folder) { f.add("1", "x,1\n") }, "", "refused"},
		"first removed":           {func(f folder) { f.move("1", ".1"); f.add("5", "d,4\ne,5\n") }, "{d 4}{e 5}", "refused"},
		"unfinished":              {func(f folder) { f.put("6.tmp", old); f.put(".6", old) }, "", ""},
	} {
		for path, want := range map[string]string{"5": c.file, "": c.inFolder} {
			synctest.Test(t, func(t *testing.T) {
				dir := folder(t.TempDir())
				dir.put("1", header+"a,1\n")
				dir.put("5", old)
				source := dir.follow(path)
				r := tailOf(t, source, 0)
				wantText(t, name, r.read(), "…{b 2}{c 3}")
				c.change(dir)
				wantText(t, name+", restarted "+path, tailOf(t, dir.follow(path), r.at).read(), want)
				wantText(t, name+", reopened "+path, tailOf(t, source, r.at).read(), want)
				wantText(t, name+", running "+path, r.read(), want)
				if name == "rotated to a later name" && path == "" {
					dir.move("5.1", "4")
					wantText(t, "renamed", tailOf(t, source, r.at).read(), "{e 5}{f 6}")
				}
				if name == "late file" && path == "" {
					dir.move("2", "6")
					wantText(t, "renamed", tailOf(t, source, r.at).read(), "{x 1}")
				}
			})
		}
	}
}

func TestFileThatIsCopiedAndNotYetCutDoesNotCountTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := folder(t.TempDir())
		dir.put("app.log", header+"a,1\n")
		source := dir.follow("")
		r := tailOf(t, source, 0)
		r.read()
		dir.put("app-1.log", header+"a,1\n")
		wantText(t, "running", r.read(), "refused")
		wantText(t, "reopened", tailOf(t, source, r.at).read(), "refused")
		dir.put("app.log", header+"b,2\n")
		wantText(t, "cut", tailOf(t, source, r.at).read(), "{b 2}")
	})
}

func TestReaderIsCaughtUpUnlessItWaitsForAQuote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := folder(t.TempDir())
		r := tailOf(t, dir.follow(""), 0).reader
		read := func() (*sheaf.Progress, error) {
			_, err := r.Read(t.Context(), make([]sale, 1), make([]uint64, 1))
			p, _ := errors.AsType[*sheaf.Progress](err)
			return p, err
		}
		for range 3 {
			if p, err := read(); p == nil || !p.CaughtUp.Equal(time.Now()) {
				t.Fatalf("got %#v, want it caught up now", err)
			}
		}
		dir.put("f", header+"\"a,1\nb,2\n")
		p, err := read()
		for p != nil && p.CaughtUp.IsZero() {
			p, err = read()
		}
		wantText(t, "quote", err.Error(), dir.path("f")+": line 2: waiting for the end of a quote…")
	})
}

func TestSourceWithNothingToReadDoesNotEnd(t *testing.T) {
	dir := folder(t.TempDir())
	source := files.NewSource(string(dir), files.CSV[sale](), files.Config{})
	wantText(t, "no file", tailOf(t, source, 0).read(), "!…set Config.Follow")
	dir.put("f", header)
	wantText(t, "no row", tailOf(t, source, 0).read(), "end")
}

func TestTrimDeletesOnlyWhatIsSealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := folder(t.TempDir())
		source := dir.follow("")
		r, at := tailOf(t, source, 0), []uint64{}
		r.read()
		for _, name := range []string{"a", "b", "c", "d"} {
			dir.put(name, header+name+",1\n")
			r.read()
			at = append(at, r.at)
		}
		dir.put(".sheaf-trimmed", fmt.Sprintf(`{"position":%d,"files":["a"]}`, at[0])) // as after a crash
		wantText(t, "half trimmed", tailOf(t, dir.follow(""), at[1]).read(), "{c 1}{d 1}")
		check(source.Trim(t.Context(), at[2]))
		wantText(t, "left", fmt.Sprint(must(os.ReadDir(string(dir)))), "[- .sheaf-trimmed - c - d]")
		dir.add("d", "e,1\n")
		wantText(t, "running", r.read(), "{e 1}")
		wantText(t, "restarted", tailOf(t, dir.follow(""), at[2]).read(), "{d 1}{e 1}")
		if err := tailOf(t, source, at[0]).err; !errors.As(err, new(*sheaf.TrimmedError)) {
			t.Errorf("a deleted position: got %v, want a TrimmedError", err)
		}
		dir.put("b", header+"x,1\n")
		wantText(t, "a deleted name comes back", r.read(), "refused")
	})
}

func TestPatternTakesAnyCaseAndNoTemporaryFile(t *testing.T) {
	f := folder(t.TempDir())
	for _, name := range []string{"1.csv", "1.csv~", "1.csv.tmp", "1.csv.part", "2.CSV", "3.txt"} {
		f.put(name, header+name+",5\n")
	}
	for pattern, want := range map[string]string{"*.csv*": "{1.csv 5}{2.CSV 5}end", "*.part": "{1.csv.part 5}end"} {
		wantText(t, pattern, tailOf(t, files.NewSource(f.path(""), files.CSV[sale](), files.Config{Pattern: pattern}), 0).read(), want)
	}
}

func TestEmptyNextFileEndsNoLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := folder(t.TempDir())
		dir.put("app.log", header+"a,23")
		r := tailOf(t, dir.follow(""), 0)
		dir.move("app.log", "app-1.log")
		dir.put("app.log", "")
		wantText(t, "after the rotation", r.read()+r.read(), "")
		dir.add("app-1.log", "45\n")
		dir.add("app.log", header+"b,1\n")
		wantText(t, "after the rest", r.read(), "{a 2345}{b 1}")
	})
}

func TestJobWaitsForTheRestOfARow(t *testing.T) {
	for name, c := range map[string]struct {
		text, rest, want string
		age, wantWait    time.Duration
	}{
		"being written":  {text: "a,12", rest: "50\nb,7\n", want: "{a 1250}{b 7}end", wantWait: 300 * time.Millisecond},
		"just written":   {text: "a,12", want: "{a 12}end", wantWait: time.Second},
		"old":            {text: "a,12", want: "{a 12}end", age: time.Minute},
		"dated ahead":    {text: "a,12", want: "{a 12}end", age: -time.Hour},
		"with an ending": {text: "a,12\n", want: "{a 12}end"},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir, began := folder(t.TempDir()), time.Now()
			dir.put("f", header+c.text)
			check(os.Chtimes(dir.path("f"), time.Time{}, began.Add(-c.age)))
			if c.rest != "" {
				time.AfterFunc(250*time.Millisecond, func() { dir.add("f", c.rest) })
			}
			job := files.NewSource(string(dir), files.CSV[sale](), files.Config{})
			wantText(t, name, tailOf(t, job, 0).read(), c.want)
			if waited := time.Since(began); waited != c.wantWait {
				t.Errorf("%s: waited for %v, want %v", name, waited, c.wantWait)
			}
		})
	}
}
