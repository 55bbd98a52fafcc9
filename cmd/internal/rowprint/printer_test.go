package rowprint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/cmd/internal/rowprint"
	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

type format = func(io.Writer) rowprint.Printer

func feed(to sqlrows.Sink, columns []string, rows [][]any) error {
	values := sqlrows.FromValues(to)
	err := values.Columns(columns)
	for _, row := range rows {
		err = errors.Join(err, values.Row(row))
	}
	return err
}

// wantPrinted checks the output of rows, both as a store gives them and as they come from a monitor.
func wantPrinted(t *testing.T, f format, want string, columns []string, rows ...[]any) {
	t.Helper()
	var ofStore, ofMonitor, wire bytes.Buffer
	direct, remote, sent := f(&ofStore), f(&ofMonitor), sqlrows.NewWriter(&wire)
	err := errors.Join(
		feed(direct, columns, rows), direct.Finish(true),
		feed(sent, columns, rows), sent.End(sqlrows.End{}), sqlrows.Read(&wire, remote), remote.Finish(true))
	if err != nil {
		t.Fatal(err)
	}
	if ofStore.String() != want || ofMonitor.String() != want {
		t.Errorf("got\n%s\nand from a monitor\n%s\nwant\n%s", &ofStore, &ofMonitor, want)
	}
}

func TestEachValueHasItsFormInEachFormat(t *testing.T) {
	berlin := time.FixedZone("", 3600)
	for _, c := range []struct {
		value     any
		json, csv string
	}{
		{nil, `null`, ``},
		{"", `""`, `""`},
		{false, `false`, `false`},
		{int64(math.MinInt64), `-9223372036854775808`, `-9223372036854775808`},
		{-2.0, `-2.0`, `-2.0`},
		{1e20, `100000000000000000000.0`, `100000000000000000000.0`},
		{1e21, `1e+21`, `1e+21`},
		{math.NaN(), `"NaN"`, `NaN`},
		{math.Inf(-1), `"-Infinity"`, `"'-Infinity"`},
		{json.Number("-18446744073709551615.10"), `-18446744073709551615.10`, `-18446744073709551615.10`},
		{json.Number("-1+A1"), `"-1+A1"`, `"'-1+A1"`},
		{
			json.RawMessage("{\"a\": [9007199254740993,\n 1.0]}"), `{"a":[9007199254740993,1.0]}`,
			`"{""a"":[9007199254740993,1.0]}"`,
		},
		{json.RawMessage("\"\u009b\""), `"\u009b"`, "\"\"\"\u009b\"\"\""},
		{json.RawMessage("=A1"), `"=A1"`, `"'=A1"`},
		{[]byte{0xfb, 0}, `"+wA="`, `"'+wA="`},
		{time.Date(2026, 3, 1, 0, 0, 0, 5e8, berlin), `"2026-02-28T23:00:00.5Z"`, `2026-02-28T23:00:00.5Z`},
		{"a\xff", "\"a\ufffdff\"", "a\ufffdff"},
		{"<a>,\n\"b\"", `"<a>,\n\"b\""`, "\"<a>,\n\"\"b\"\"\""},
		{"-5", `"-5"`, `"'-5"`},
		{"@x", `"@x"`, `"'@x"`},
		{"\t =1", `"\t =1"`, "\"'\t =1\""},
		{"＝1", `"＝1"`, `"'＝1"`},
		{"'=1", `"'=1"`, `"''=1"`},
		{"'t Hoen", `"'t Hoen"`, `'t Hoen`},
		{"a;=1", `"a;=1"`, `"a;=1"`},
	} {
		columns, row := []string{"=v", "n"}, []any{c.value, int64(1)}
		wantPrinted(t, rowprint.NewJSON, `{"=v":`+c.json+`,"n":1}`+"\n", columns, row)
		wantPrinted(t, rowprint.NewCSV, `"'=v",n`+"\n"+c.csv+",1\n", columns, row)
	}
}

func TestNoRowOrColumnIsLost(t *testing.T) {
	wantPrinted(t, rowprint.NewCSV, "a\n\"\"\n", []string{"a"}, []any{nil})
	wantPrinted(t, rowprint.NewJSON, `{"a":"1","a_3":"2","a_2":"3","a_4":"4"}`+"\n",
		[]string{"a", "a", "a_2", "a"}, []any{"1", "2", "3", "4"})
}

func TestAnswerWithoutRowsHasItsHeader(t *testing.T) {
	wantPrinted(t, rowprint.NewTable, "a\n-\n(0 rows)\n", []string{"a"})
	wantPrinted(t, rowprint.NewCSV, "a\n", []string{"a"})
	wantPrinted(t, rowprint.NewJSON, "", []string{"a"})
}

func TestTableIsAlignedAndCommandsNoTerminal(t *testing.T) {
	const want = `name       cents  "\a"
---------  -----  ----------
東京          -5  ["\u009b"]
"\x1b[2J"   NULL  "a\nb"
` + "e\u0301" + `           1200  "NULL"
(3 rows)
`
	wantPrinted(t, rowprint.NewTable, want, []string{"name", "cents", "\a"},
		[]any{"東京", int64(-5), json.RawMessage("[\"\u009b\"]")},
		[]any{"\x1b[2J", nil, "a\nb"},
		[]any{"e\u0301", int64(1200), "NULL"})
}

func TestLongTableIsPrintedAsItComes(t *testing.T) {
	var out strings.Builder
	table, long := rowprint.NewTable(&out), strings.Repeat("x", 100)
	rows := make([][]any, 2000)
	for i := range rows {
		rows[i] = []any{long}
	}
	if err := feed(table, []string{"a"}, rows); err != nil || out.Len() == 0 {
		t.Errorf("got %d bytes before the end, and the error %v", out.Len(), err)
	}

	// Only a complete table ends with its count.
	want := "a\n" + strings.Repeat("-", 60) + "\n" + strings.Repeat(long+"\n", 2000)
	if err := table.Finish(false); err != nil || out.String() != want {
		t.Errorf("got %d bytes and the error %v, want %d", out.Len(), err, len(want))
	}
}
