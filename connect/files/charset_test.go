package files_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/text/encoding/charmap"

	"github.com/sheaf-go/sheaf/connect/files"
)

func inWindows1252[E any](format files.Format[E]) files.Format[E] {
	format.Charset = charmap.Windows1252
	return format
}

func asLines() files.Format[string] {
	return files.Lines(func(line []byte) (string, error) { return "{" + string(line) + "}", nil })
}

func TestMarkOverridesTheCharset(t *testing.T) {
	for text, want := range map[string]string{
		"Jos\xe9\nNESCAF\xc9\xae": "{José}{NESCAFÉ®}",
		"\ufeffJosé\n€":           "{José}{€}",
		utf16("José\n€"):          "{José}{€}",
		"a\nJosé":                 "{a}<f: line 2: the file may be UTF-8 or in Format.Charset…",
		"\ufeffJos\xe9":           "<f: line 1: the text is not UTF-8, although its byte order mark…",
	} {
		wantText(t, text, decoded(strings.NewReader(text), inWindows1252(asLines())), want)
	}
}

func TestTextThatIsNotValidNamesTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"Jos\xe9\nb":        "<f: line 1: the text is not UTF-8…set Format.Charset>{b}",
		utf16("ab")[2:]:     "<f: line 1: the text has zero bytes…",
		utf16("ab") + "x":   "<f: line 1: the text has half of a surrogate pair…",
		"\ufeffa\ufffd\x00": "{a\ufffd\x00}",
		"a":                 "{a}",
	} {
		wantText(t, text, decoded(strings.NewReader(text), asLines()), want)
	}
	const latin = "shop,gr\xf6\xdfe\na,1"
	type optional struct {
		Shop  string
		Größe int `csv:",omitempty"`
	}
	for what, got := range map[string]string{
		"required": decoded(strings.NewReader(latin), files.CSV[struct{ Größe int }]()),
		"optional": decoded(strings.NewReader(latin), files.CSV[optional]()),
	} {
		wantText(t, what, got, "!f: …line 1: the text is not UTF-8: save the file as UTF-8, or set Format.Charset")
	}
	wantText(t, "unused", decoded(strings.NewReader(latin+"\xe9"), files.CSV[struct{ Shop string }]()), "{a}")
	wantText(t, "no mark", decoded(strings.NewReader(utf16(header)[2:]), files.CSV[sale]()),
		"!f: no header…as UTF-16 without a byte order mark has: save it as UTF-8")
}

func TestFollowedFileMayPauseWithinACharacter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, text := range []string{"\ufeff" + header + "😀,1\n", utf16(header + "😀,1\n")} {
			dir, got := folder(t.TempDir()), ""
			r := tailOf(t, dir.follow(""), 0)
			for i := range len(text) {
				dir.add("a", text[i:i+1])
				got += r.read()
			}
			wantText(t, text, got, "{😀 1}")
		}
	})
}

// The positions are those that release v0.8.0 gives the last row of each text.
func TestReleasedPositionsContinueInEveryEncoding(t *testing.T) {
	for _, c := range []struct {
		text     string
		position uint64
	}{
		{"Jos\xe9\n\x81\nNESCAF\xc9\xae\n", 0xd437a48},
		{"José\n", 0x4665ddc},
		{"\ufeffJosé\n", 0x4665ddc}, // the upgrade step for the text above
		{utf16("José\r\n"), 0x4665ddc},
		{"\ufeff\ufeffa\n\ufeffb\n", 0xae30304},
		{utf16("\ufeffa") + "\xd8\x3d\x00\n", 0x7ff8dd4},
		{"\ufeff" + strings.Repeat("a", 1<<20) + "\n", 0x7cbaf88},
		{gzipped("\ufeffa\n\xe9"), 0xaaf92fc},
	} {
		for _, format := range []files.Format[string]{asLines(), inWindows1252(asLines())} {
			dir := folder(t.TempDir())
			dir.put("1", c.text)
			dir.put("2", "next\n")
			r, err := files.NewSource(string(dir), format, files.Config{}).Open(t.Context(), c.position)
			if err != nil {
				t.Fatalf("%.40q: %v", c.text, err)
			}
			events := make([]string, 1)
			must(r.Read(t.Context(), events, make([]uint64, 1)))
			wantText(t, c.text, events[0], "{next}")
			check(r.Close())
		}
	}
}
