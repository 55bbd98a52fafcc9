package files_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/files"
)

type sale struct {
	Shop  string
	Cents int
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func plain(text string) string { return text }

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	must(io.WriteString(w, text))
	check(w.Close())
	return b.String()
}

func zstded(text string) string {
	return string(must(zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))).EncodeAll([]byte(text), nil))
}

func utf16(text string) string {
	return must(unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text))
}

// decoded prints the events of a stream, its bad rows in <>, and a failure after !.
func decoded[E any](r io.Reader, format files.Format[E]) (all string) {
	for d := files.NewDecoder("f", r, format); ; {
		e, err := d.Next()
		switch bad, is := errors.AsType[*sheaf.UndecodableError](err); {
		case err == io.EOF:
			return all
		case is:
			all += fmt.Sprintf("<%v>", bad.Err)
		case err != nil:
			return all + "!" + err.Error()
		default:
			all += fmt.Sprint(e)
		}
	}
}

// wantText checks a text against one in which … stands for anything.
func wantText(t *testing.T, what, got, want string) {
	t.Helper()
	head, tail, gap := strings.Cut(want, "…")
	if got != want && (!gap || !strings.HasPrefix(got, head) || !strings.HasSuffix(got, tail)) {
		t.Errorf("%.80q: got %.400q, want %q", what, got, want)
	}
}

func TestTablesAsPeopleSaveThemGiveTheSameEvents(t *testing.T) {
	const clean = "shop,cents\na,33\nb,-1200\n"
	for _, text := range []string{
		clean, gzipped(clean), zstded(clean), utf16(clean), gzipped(utf16(clean)), gzipped(clean[:14]) + gzipped(clean[14:]),
		"\ufeffshop,cents\r\na,33\rb,-1200",
		"sep=;\nSales \"of May;\n;\n CENTS ;Note;Shop;\n33,0;\"x;\r\n\"\"y\";a;\n;;\n  \n−1 200;5\" nail;b\n",
		"note\tshop\tcents\n\t \"a\" \t33.0\n\"\"\t\"\"\n\tb\t-1,200.00\n",
		"\"shop\"|\"cents\"\n\"a\"|\"+33\"\n\"b\"|\"-1200\"",
		"shop,cents\na,3.3E+01\n\ufeffshop,cents\nb,-1200\n",
	} {
		wantText(t, text, decoded(iotest.DataErrReader(strings.NewReader(text)), files.CSV[sale]()), "{a 33}{b -1200}")
		wantText(t, text, decoded(iotest.OneByteReader(strings.NewReader(text)), files.CSV[sale]()), "{a 33}{b -1200}")
	}
}

func TestBadRowIsNamedAndSpoilsNoOther(t *testing.T) {
	for row, want := range map[string]string{
		"a,x":                      `, column 2 (Cents): "x": want a number`,
		"a,":                       `, column 2 (Cents): "": want a number`,
		"a,1.23457E+11":            `, column 2 (Cents): "1.23457E+11" does not fit the type int`,
		"a,1.5":                    `, column 2 (Cents): "1.5" does not fit the type int`,
		`a,"1,000"`:                `, column 2 (Cents): "1,000": the mark may stand…`,
		"a":                        ", column 2: the row has 1 cells, the header 2",
		"a,1,5":                    ", column 3: the row has 3 cells, the header 2",
		`a,"1`:                     ", column 2: the cell begins with a quote…",
		"\xe9,1":                   `, column 1 (Shop): "\xe9": the text is not UTF-8…`,
		strings.Repeat("a", 2<<20): ": the row is longer than the limit of 1 MiB",
	} {
		for _, next := range []string{"b,2", `"b",2`} {
			got := decoded(strings.NewReader("shop,cents\r\n\"x\r\ny\",1\n\n"+row+"\n"+next), files.CSV[sale]())
			wantText(t, row, got, "{x\ny 1}<f: line 5"+want+">{b 2}")
		}
	}
}

func TestTableThatCannotFitFails(t *testing.T) {
	for text, want := range map[string]string{
		"":                       "!f: no header…the file is empty",
		"title\nshop;price\na;1": `!f: no header…line 2, "shop;price", lacks the columns ["Cents"]`,
		"shop,cents,SHOP\na,1,b": "!f: line 1: column 1: two columns…",
	} {
		wantText(t, text, decoded(strings.NewReader(text), files.CSV[sale]()), want)
	}
	wantText(t, "int", decoded(strings.NewReader("a\n1"), files.CSV[int]()), "!f: read CSV into int…")
	wantText(t, "map", decoded(strings.NewReader("a\n1"), files.CSV[struct{ A map[int]int }]()), "!f: line 1: no cell fits…")
}

func TestCutStreamNeverEnds(t *testing.T) {
	for _, pack := range []func(string) string{gzipped, zstded} {
		first := pack("shop,cents\na,33\n")
		whole := first + pack("b,44\n")
		for n := range len(whole) {
			if got := decoded(strings.NewReader(whole[:n]), files.CSV[sale]()); n != len(first) && !strings.Contains(got, "!") {
				t.Errorf("%q: got %s, want a failure", whole[:n], got)
			}
		}
	}
}

func TestFormatSettlesWhatIsAmbiguous(t *testing.T) {
	format := files.CSV[struct {
		PaidAt time.Time
		Sum    float64
		Open   bool
		Tip    int `csv:",omitempty"`
	}]()
	const text = "paid at;sum;open\n2024-02-01;1.234;Yes\n01/02/2024;0,5;FALSE"
	wantText(t, "unset", decoded(strings.NewReader(text), format), `<f: line 2, column 2 (Sum): "1.234": the mark…set Format.TimeLayout>`)
	format.Decimal, format.TimeLayout = ',', "02/01/2006"
	wantText(t, "set", decoded(strings.NewReader(text), format), "{2024-02-01 00:00:00 +0000 UTC 1234 true 0}{2024-02-01 00:00:00 +0000 UTC 0.5 false 0}")
}

func TestLinesOfJSONAndOfOtherFormats(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeff{\"SHOP\":\"\\\"1.0\",\"cents\":33.0,\"x\":1}\r\n \n{\"cents\":2}": `{"1.0 33}{ 2}`,
		"\n{\"cents\":x}\n{\"cents\":0}":                                          "<f: line 2, column 10: invalid…>{ 0}",
		`{"Cents":1.05}`:                                                          "<f: line 1, column 13 (Cents): …>",
		"null":                                                                    "<f: line 1: null is no event>",
	} {
		wantText(t, text, decoded(strings.NewReader(text), files.JSON[sale]()), want)
	}
	times := files.JSON[struct {
		S string
		T time.Time
	}]()
	wantText(t, "times", decoded(strings.NewReader(`{"s":"2024-03-15 10:30","t":"2024-03-15 10:30"}`+"\n"+`{"t":"1/2/2024"}`), times),
		`{2024-03-15 10:30 2024-03-15 10:30:00 +0000 UTC}<f: line 2, column 6: "1/2/2024" may begin…`)
	numbers := files.Lines(func(line []byte) (int, error) { return strconv.Atoi(string(line)) })
	wantText(t, "numbers", decoded(strings.NewReader("1\nx\n2"), numbers), "1<f: line 2: …>2")
}

func TestThousandsBetweenTabsAreNoFraction(t *testing.T) {
	wantText(t, "tabs", decoded(strings.NewReader("shop\tcents\na\t1.000\nb\t2.000,00\n"), files.CSV[sale]()), `<f: line 2, column 2 (Cents): "1.000": the mark…>{b 2000}`)
	wantText(t, "commas", decoded(strings.NewReader("shop,cents\na,1.500\n"), files.CSV[sale]()), `<f: line 2, column 2 (Cents): "1.500" does not fit the type int>`)
}

func TestJSONOverSeveralLinesIsRefusedWhole(t *testing.T) {
	for _, text := range []string{"[\n{\"Cents\":1},\n{\"Cents\":2}\n]\n", "\n[{\"Cents\":1},\n{\"Cents\":2}]", "{\n\"Cents\": 1\n}"} {
		wantText(t, text, decoded(strings.NewReader(text), files.JSON[sale]()), "!f: line …as jq -c '.[]' does")
	}
}
