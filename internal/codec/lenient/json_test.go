package lenient_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/lenient"
	"github.com/sheaf-go/sheaf/internal/codec/quickjson"
)

type sale struct {
	ShopID string
	Cents  int
}

// A record, unlike a line of a file, may be empty, span lines, or be no text.
func TestRecordIsAValueOrAnError(t *testing.T) {
	for _, text := range []string{
		`{"ShopID":"Oslo","Cents":5}`,
		"{\r\n\t\"shop-id\": \"Oslo\",\r\n\t\"cents\": 5.0\r\n}\n",
		`{"shop_id":"Rome","ShopID":"Oslo","cents":"5","other":[{}]}`,
	} {
		if got, err := lenient.Record[sale](t.Context(), []byte(text)); err != nil || got != (sale{"Oslo", 5}) {
			t.Errorf("%q: got %+v and %v, want Oslo and 5", text, got, err)
		}
	}
	for _, text := range []string{
		"", " ", "null", "{}", `{"other":1}`, `{"shop_id":`, `{"shop_id":1,"cents":5}`, "{\"shop_id\":\"\xe9\"}",
	} {
		if got, err := lenient.Record[sale](t.Context(), []byte(text)); err == nil {
			t.Errorf("%q: got %+v, want an error", text, got)
		}
	}
}

func TestRenamedFieldTakesTheKeyOfItsStoredName(t *testing.T) {
	type renamed struct {
		ShopID string
		Amount int `cbor:"Cents"`
	}
	for _, text := range []string{
		`{"ShopID":"Oslo","Cents":5}`, `{"shop_id":"Oslo","cents":"5"}`, `{"ShopID":"Oslo","Amount":5,"Cents":9}`,
		`{"ShopID":"Oslo","a-mount":5,"Cents":9}`,
	} {
		if got, err := lenient.Record[renamed](t.Context(), []byte(text)); err != nil || got != (renamed{"Oslo", 5}) {
			t.Errorf("%q: got %+v and %v, want Oslo and 5", text, got, err)
		}
	}
}

func TestEscapedKeyFindsItsField(t *testing.T) {
	type shoe struct{ GrößeEU int }
	const text = `{"gr\u00f6\u00dfe_eu":"42"}`
	if got, err := lenient.Record[shoe](t.Context(), []byte(text)); err != nil || got.GrößeEU != 42 {
		t.Errorf("got %+v and %v, want 42", got, err)
	}
}

func BenchmarkRecord(b *testing.B) {
	type timed struct {
		ShopID string
		Cents  int
		At     time.Time
	}
	b.Run("flat", benchmarkOf[sale](`{"ShopID":"Oslo","Cents":500}`))
	b.Run("timed", benchmarkOf[timed](`{"ShopID":"Oslo","Cents":500,"At":"2024-03-15T10:30:00Z"}`))
}

// benchmarkOf measures a text against its limit, the reader that respells nothing.
func benchmarkOf[E any](text string) func(*testing.B) {
	with := func(decode func([]byte) (E, error)) func(*testing.B) {
		return func(b *testing.B) {
			for data := []byte(text); b.Loop(); {
				if _, err := decode(data); err != nil {
					b.Fatal(err)
				}
			}
		}
	}
	return func(b *testing.B) {
		b.Run("lenient", with(func(data []byte) (E, error) { return lenient.Record[E](context.Background(), data) }))
		b.Run("limit", with(quickjson.Decode[E]))
	}
}
