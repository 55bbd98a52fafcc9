package files_test

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/connect/files"
)

func FuzzRowsDoNotDependOnChunks(f *testing.F) {
	f.Add([]byte("a,1\r\n\"b\n\"\"\" ,2.0\n\"c,3\n,\n"))
	f.Add([]byte("a\",\"1\nb\",\"2\ncents,shop\n3,c\"x\n"))
	f.Fuzz(func(t *testing.T, rows []byte) {
		text := slices.Concat([]byte("shop,cents\n"), rows)
		got, want := decoded(iotest.OneByteReader(bytes.NewReader(text)), files.CSV[sale]()), decoded(bytes.NewReader(text), files.CSV[sale]())
		if got != want || strings.Contains(got, "panicked: runtime") {
			t.Errorf("byte by byte: got %q, want %q, and no panic", got, want)
		}
	})
}

func FuzzWrittenCellsComeBack(f *testing.F) {
	type row struct {
		Text   string
		Count  int64
		Weight float64
	}
	f.Add("a,\"b\"\nc", int64(-1234), 1.234)
	f.Fuzz(func(t *testing.T, text string, count int64, weight float64) {
		if weight-weight != 0 || !utf8.ValidString(text) || strings.ContainsAny(text, "\r\ufeff") {
			t.Skip("no number, or a text that the reader changes")
		}
		var file bytes.Buffer
		check(csv.NewWriter(&file).WriteAll([][]string{{"text", "count", "weight"}, {text, fmt.Sprint(count), fmt.Sprint(weight)}}))
		if got, err := files.NewDecoder("f", &file, files.CSV[row]()).Next(); err != nil || got != (row{strings.TrimSpace(text), count, weight}) {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

func FuzzRespellingKeepsWhatPackageJSONReads(f *testing.F) {
	f.Add(`{"OrderID":7,"lines":[{"unit_price":1e3},{}],"tags":{"a\"":[null]},"created_at":1710412200}`)
	f.Add(`{"order_id":"7","OrderID":8,"paid":1}`)
	f.Fuzz(func(t *testing.T, line string) {
		got, err := files.NewDecoder("f", strings.NewReader(line), files.JSON[order]()).Next()
		if err != nil && strings.Contains(err.Error(), "panicked: runtime") {
			t.Fatal(err)
		}
		var want order
		if err == nil && !strings.ContainsAny(line, "\r\n\\") && json.Unmarshal([]byte(line), &want) == nil && want.OrderID != 0 && got.OrderID != want.OrderID {
			t.Errorf("got the order %d, want %d", got.OrderID, want.OrderID)
		}
	})
}

func FuzzTimesComeBack(f *testing.F) {
	f.Add("Thu, 14 Mar 2024 10:30:00 GMT", uint32(1710412200), int8(22))
	f.Add("3/14/2024 12:00 AM -03 -03", uint32(0), int8(-12))
	f.Fuzz(func(t *testing.T, anything string, seconds uint32, quarters int8) {
		if got, err := files.ParseTime(anything); err == nil {
			if _, offset := got.Zone(); offset == 1 || got.Year() > 9999 {
				t.Errorf("%q: got %v", anything, got)
			}
		}
		want := time.Unix(int64(seconds), 0).In(time.FixedZone("", int(quarters)%56*15*60))
		texts := []string{want.String(), want.Format(time.RFC1123Z), want.Format(time.RubyDate), want.UTC().Format(time.UnixDate), want.UTC().Format("2.1.2006 3:04:05 PM")}
		if year := want.UTC().Year(); year >= 1980 && year <= 2064 {
			texts = append(texts, strconv.FormatInt(want.UnixMilli(), 10))
		}
		for _, text := range texts {
			if got, err := files.ParseTime(text); err != nil || !got.Equal(want) {
				t.Errorf("%s: got %v, %v", text, got, err)
			}
		}
	})
}
