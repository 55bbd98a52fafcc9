package files_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log"
	"net/netip"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/charmap"

	"github.com/sheaf-go/sheaf/connect/files"
)

func asJSON(v any) string { return strings.ReplaceAll(string(must(json.Marshal(v))), `"`, "") }

type sparse struct {
	Name *string
	N    *int
	Paid *bool
	At   *time.Time
	Host *netip.Addr
}

func (s sparse) String() string { return asJSON(s) }

func TestWordsForAMissingValueLeaveAPointerNil(t *testing.T) {
	const head, rest = "name,n,paid,at,host\n", ",N:null,Paid:null,At:null,Host:null}"
	format := files.CSV[sparse]()
	for _, word := range []string{"NA", "NULL", "null", `\N`, "#N/A"} {
		wantText(t, word, decoded(strings.NewReader(head+"NA"+strings.Repeat(","+word, 4)), format), "{Name:NA"+rest)
	}
	wantText(t, "no pointer", decoded(strings.NewReader(header+"a,NA"), files.CSV[sale]()), `<f: line 2, column 2 (Cents): "NA": want a number>`)
	format.Missing = []string{"-"}
	wantText(t, "set", decoded(strings.NewReader(head+"-,-,-,-,-\n-,NA,-,-,-"), format), "{Name:null"+rest+`<f: line 3, column 2 (N): "NA"…`)
}

func TestTaxiTripsAreRead(t *testing.T) {
	type trip struct {
		Pickup     time.Time `csv:"tpep_pickup_datetime"`
		Passengers int       `csv:"passenger_count,omitempty"`
		Miles      float64   `csv:"trip_distance"`
		Stored     bool      `csv:"store_and_fwd_flag,omitempty"`
		Total      float64   `csv:"total_amount"`
	}
	const text = "VendorID,tpep_pickup_datetime,passenger_count,trip_distance,store_and_fwd_flag,total_amount,ehail_fee\r\n\r\n" +
		"1,2019-03-01 08:15:00,1,.70,N,9.35,\r\n2,2019-03-01 08:16:00,2.0,12.125,Y,-4.8,,,\r\n,2019-03-01 08:17:00,,3,,20,\r\n"
	wantText(t, "trips", strings.ReplaceAll(decoded(strings.NewReader(text), files.CSV[trip]()), ":00 +0000 UTC", ""),
		"{2019-03-01 08:15 1 0.7 false 9.35}{2019-03-01 08:16 2 12.125 true -4.8}{2019-03-01 08:17 0 3 false 20}")
}

func TestNoCharacterIsReplacedInSilence(t *testing.T) {
	table, lines := files.CSV[struct{ Größe string }](), files.JSON[sale]()
	wantText(t, "unset", decoded(strings.NewReader("{\"shop\":\"Jos\xe9\"}"), lines), "<f: line 1: …set Format.Charset>")
	wantText(t, "escape", decoded(strings.NewReader(`{"shop":"\ud83d"}`), lines), "<f: line 1: …write the whole character>")
	halved := utf16(header+"a") + "\xd8\x3d" + utf16(",1\nb,2")[2:]
	wantText(t, "UTF-16", decoded(strings.NewReader(halved), files.CSV[sale]()),
		"<f: line 2: the text has half…>{b 2}")
	table.Charset, lines.Charset = charmap.Windows1252, charmap.Windows1252
	wantText(t, "CSV", decoded(strings.NewReader("gr\xf6\xdfe\n5 \x80\n6 \xc9\xae\n\x81"), table),
		"{5 €}{6 É®}<f: line 4: the row has a byte…")
	wantText(t, "JSON", decoded(strings.NewReader("{\"shop\":\"Jos\xe9\"}"), lines), "{José 0}")
}

func TestDecimalCommaMakesLaterPointsAmbiguous(t *testing.T) {
	format := files.CSV[struct {
		Name  string
		Price float64
	}]()
	const text = "name\tprice\n1,5\t1.250\nb\t12,5\nc\t1.250\n"
	wantText(t, "read", decoded(strings.NewReader(text), format), `{1,5 1.25}{b 12.5}<f: line 4, column 2 (Price): "1.250": the mark…`)
	d := files.NewDecoder("f", strings.NewReader(text), format)
	check(d.Skip())
	check(d.Skip())
	if got, err := d.Next(); err == nil {
		t.Errorf("after skipped rows: got %v, want a rejection", got)
	}
}

func TestFurtherHeaderAppliesToTheRowsUnderIt(t *testing.T) {
	for rows, want := range map[string]string{
		"Cents,SHOP\n2,3\nshop,cents\n4,5": "{3 2}{4 5}",
		"\"note\",c_ents,shop\nx,2,3":      "{3 2}",
		"cents,7\nshop,8":                  "{cents 7}{shop 8}",
	} {
		wantText(t, rows, decoded(strings.NewReader(header+rows), files.CSV[sale]()), want)
	}
	wantText(t, "unfit", decoded(strings.NewReader("shop,cents,tip\nshop,tip,sum\na,1,2\nshop,cents,tip\nb,3,4"), files.CSV[sale]()),
		`<f: line 3: the row is under the header in line 2, which does not fit: it lacks the columns ["Cents"]>{b 3}`)
	wantText(t, "one field", decoded(strings.NewReader("id,name\nx,Name\nname,id\nb,y"), files.CSV[struct{ Name string }]()), "{Name}{b}")
}

type order struct {
	OrderID   int64      `json:",omitempty"`
	Paid      bool       `json:",omitempty"`
	CreatedAt *time.Time `json:",omitempty"`
	Lines     []struct {
		UnitPrice float64
	} `json:",omitempty"`
	ID string `json:",omitempty"`
}

func (o order) String() string { return asJSON(o) }

func TestKeysAndValuesOfJSONAreReadAsCellsAre(t *testing.T) {
	for line, want := range map[string]string{
		`{"order_id":7,"lines":[{"unit-price":"12.5"}]}`: "{OrderID:7,Lines:[{UnitPrice:12.5}]}",
		`{"orderid":7,"order_id":"other","_id":{}}`:      "{OrderID:7}",
		`{"order_id":"9007199254740993","paid":1}`:       "{OrderID:9007199254740993,Paid:true}",
		`{"order_id":1e3,"created_at":""}`:               "{OrderID:1000}",
		`{"created_at":1710412200}`:                      "{CreatedAt:2024-03-14T10:30:00Z}",
		`{"order_id":2.0,"created_at":"14.3.2024"}`:      "{OrderID:2,CreatedAt:2024-03-14T00:00:00Z}",
		`{"created_at":5}`:                               `<f: line 1, column 15: "5" is no time…`,
		`{"created_at":1710412200,"order_id":true}`:      "<f: line 1, column 40 (OrderID): …",
		`{"level":"info","message":"export has begun"}`:  "<f: line 1: the object has none of the keys…",
	} {
		wantText(t, line, decoded(strings.NewReader(line), files.JSON[order]()), want)
	}
}

// touchy panics unless it gets the text "ok".
type touchy struct{}

func (*touchy) UnmarshalText(text []byte) error {
	if string(text) != "ok" {
		panic("boom")
	}
	return nil
}

func TestPanicCostsOneRow(t *testing.T) {
	type row struct {
		N int
		T touchy
	}
	wantText(t, "CSV", decoded(strings.NewReader("n,t\n1,x\n2,ok"), files.CSV[row]()), "<f: line 2, column 2 (T): the method that reads the cell panicked: boom>{2 {}}")
	wantText(t, "JSON", decoded(strings.NewReader("{\"t\":\"x\"}\n{\"n\":2}"), files.JSON[row]()), "<f: line 1: the decoder panicked: boom>{2 {}}")
	second := files.Lines(func(line []byte) (string, error) { return strings.Fields(string(line))[1], nil })
	wantText(t, "Lines", decoded(strings.NewReader("a\nb c"), second), "<f: line 1: the decoder panicked: …>c")
}

func TestOptionWithoutEffectIsLogged(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // the default handler of slog writes there
	dir := folder(t.TempDir())
	dir.put("f", header)
	table, lines, own := files.CSV[sale](), files.JSON[sale](), files.Lines(func([]byte) (sale, error) { return sale{}, nil })
	table.TimeLayout, lines.Decimal, own.Location = "dd/mm/yyyy", ',', time.UTC
	for want, source := range map[string]func() *files.Source[sale]{
		"is no layout": func() *files.Source[sale] { return files.NewSource(dir.path("f"), table, files.Config{}) },
		"only to CSV:": func() *files.Source[sale] { return files.NewSource(dir.path("f"), lines, files.Config{}) },
		"CSV and JSON": func() *files.Source[sale] { return files.NewSource(dir.path("f"), own, files.Config{}) },
		"only to a folder": func() *files.Source[sale] {
			return files.NewSource(dir.path("f"), files.CSV[sale](), files.Config{Pattern: "*"})
		},
		"matches nothing": func() *files.Source[sale] {
			return files.NewSource(dir.path(""), files.CSV[sale](), files.Config{Pattern: "*/f"})
		},
	} {
		logged.Reset()
		s := source()
		tailOf(t, s, 0)
		tailOf(t, s, 0)
		wantText(t, want, fmt.Sprint(strings.Count(logged.String(), want), strings.Count(logged.String(), "\n")), "1 1")
	}
}
