package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/sheaf-go/sheaf"
)

var ann = payment{"ann", 1, "EUR"}

// bed is a registry without a network, and a decoder of payments.
type bed struct {
	*testing.T
	registry *srfake.Registry
	client   *sr.Client
	payments decoder[payment]
	requests int
}

func inBed(t *testing.T, test func(*bed)) {
	synctest.Test(t, func(t *testing.T) {
		b := &bed{T: t, registry: srfake.NewRegistry()}
		var err error
		b.client, err = sr.NewClient(sr.URLs("http://registry.invalid"), sr.HTTPClient(&http.Client{Transport: b}))
		b.must(err)
		b.payments = newDecoder[payment](b.client, avro.MustParse(paymentSchema))
		test(b)
	})
}

func (b *bed) RoundTrip(r *http.Request) (*http.Response, error) {
	b.requests++
	answer := httptest.NewRecorder()
	b.registry.Handler().ServeHTTP(answer, r)
	return answer.Result(), nil
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// register adds a schema that refers to the first versions of some subjects, which are named as their types.
func (b *bed) register(subject, text string, references ...string) sr.SubjectSchema {
	b.Helper()
	s := sr.Schema{Schema: text}
	for _, name := range references {
		s.References = append(s.References, sr.SchemaReference{Name: name, Subject: name, Version: 1})
	}
	_, version, err := b.registry.RegisterSchema(subject, s)
	b.must(err)
	found, err := b.client.SchemaByVersion(b.Context(), subject, version)
	b.must(err)
	return found
}

// answer makes the registry refuse the requests under a path for some time.
func (b *bed) answer(path string, d time.Duration, status, code int) {
	end := time.Now().Add(d)
	b.registry.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		refuses := time.Now().Before(end) && strings.HasPrefix(r.URL.Path, path)
		if refuses {
			http.Error(w, fmt.Sprintf(`{"error_code": %d, "message": "no"}`, code), status)
			return true
		}
		return false
	})
}

// annInAvro is followed by the fields that a writer adds.
const annInAvro = "\x06ann\x02\x06EUR"

func prefix(id int) string {
	header, _ := new(sr.ConfluentHeader).AppendEncode(nil, id, nil) // never fails
	return string(header)
}

func (b *bed) record(value string, headers ...kgo.RecordHeader) *kgo.Record {
	return &kgo.Record{Context: b.Context(), Timestamp: time.Now(), Value: []byte(value), Headers: headers}
}

// settle decodes a record as Sheaf does: again every second, while the decoder asks for that.
func (b *bed) settle(r *kgo.Record) (payment, error) {
	b.Helper()
	for range 3600 {
		if p, err := b.payments.decode(r); !errors.Is(err, sheaf.ErrTryAgain) {
			return p, err
		}
		<-time.After(time.Second)
	}
	b.Fatalf("the record %q stops its partition", r.Value)
	return payment{}, nil
}

func (b *bed) wantAnn(r *kgo.Record) {
	b.Helper()
	if got, err := b.settle(r); got != ann || err != nil {
		b.Errorf("%q: got %v, %v; want %v", r.Value, got, err, ann)
	}
}

func (b *bed) wantRejected(within time.Duration, records ...*kgo.Record) {
	b.Helper()
	began := time.Now()
	for _, r := range records {
		if got, err := b.settle(r); err == nil {
			b.Errorf("%q: got %v, want an error", r.Value, got)
		}
	}
	if took := time.Since(began); took > within {
		b.Errorf("rejecting %q and %d more took %v, want at most %v", records[0].Value, len(records)-1, took, within)
	}
}

func TestRecordCountsInEachFraming(t *testing.T) {
	inBed(t, func(b *bed) {
		s := b.register("payments-value", paymentSchema)
		guid, err := new(sr.ConfluentHeader).AppendEncodeGUID(nil, s.GUID, nil)
		b.must(err)
		byGUID := kgo.RecordHeader{Key: schemaHeader, Value: guid}
		b.wantAnn(b.record(prefix(s.ID) + annInAvro))
		b.wantAnn(b.record(annInAvro, byGUID))
		b.wantAnn(b.record(annInAvro, kgo.RecordHeader{Key: schemaHeader, Value: []byte(prefix(s.ID))}))
		b.wantAnn(b.record(annInAvro, kgo.RecordHeader{Key: schemaHeader, Value: []byte(prefix(99))}, byGUID))
		b.wantAnn(b.record(prefix(s.ID)+annInAvro, kgo.RecordHeader{Key: "__key_schema_id", Value: guid}))
		b.wantAnn(b.record(prefix(s.ID)+annInAvro, kgo.RecordHeader{Key: schemaHeader}))
	})
}

func TestBytesComeWithoutTheirLength(t *testing.T) {
	inBed(t, func(b *bed) {
		blobs := newDecoder[[]byte](b.client, avro.MustParse(`"bytes"`))
		for schema, body := range map[string]string{
			`"bytes"`:           "\x02x",
			`{"type": "bytes"}`: "\x02x",
			`["null", "bytes"]`: "\x02\x04\x02x",
		} {
			got, err := blobs.decode(b.record(prefix(b.register(fmt.Sprint("blobs", len(schema)), schema).ID) + body))
			if string(got) != "\x02x" || err != nil {
				b.Errorf("%s: got %q, %v; want %q", schema, got, err, "\x02x")
			}
		}
	})
}

func withField(kind string) string {
	return strings.TrimSuffix(paymentSchema, "]}") + `, {"name": "more", "type": ` + kind + `}]}`
}

func TestRecordCountsWhenItsSchemaHasReferences(t *testing.T) {
	inBed(t, func(b *bed) {
		b.register("City", `{"type": "enum", "name": "City", "symbols": ["Oslo", "Köln"]}`)
		b.register("Shop", `{"type": "record", "name": "Shop", "fields": [{"name": "city", "type": "City"}]}`, "City")
		b.register("Bank", `{"type": "record", "name": "Bank", "fields": [{"name": "city", "type": "City"}]}`, "City")
		s := b.register("payments-value", withField(`["Shop", "Bank"]`), "Shop", "Bank")
		for _, subject := range []string{"payments-value", "Shop"} {
			_, err := b.client.DeleteSubject(b.Context(), subject, sr.SoftDelete)
			b.must(err)
		}
		b.answer("/subjects/City", 2*maxLag, http.StatusNotFound, sr.ErrSubjectNotFound.Code)
		b.wantAnn(b.record(prefix(s.ID) + annInAvro + "\x02\x02"))

		// Another writer has another type of the same name.
		b.register("Town", `{"type": "fixed", "name": "City", "size": 2}`)
		b.wantAnn(b.record(prefix(b.register("other-value", withField(`"City"`), "Town").ID) + annInAvro + "NY"))
	})
}

func TestPaymentCountsAmongOtherTypesOfItsTopic(t *testing.T) {
	inBed(t, func(b *bed) {
		b.register("Shop", `{"type": "record", "name": "Shop", "fields": [{"name": "city", "type": "string"}]}`)
		b.register("Payment", withField(`"Shop"`), "Shop")
		union := prefix(b.register("all-value", `["Shop", "Payment"]`, "Shop", "Payment").ID)
		b.wantAnn(b.record(union + "\x02" + annInAvro + "\x04NY"))
		b.wantRejected(0, b.record(union+"\x00\x04NY"), b.record(union+"\x04"), b.record(union+"\x01"), b.record(union))
	})
}

func TestRecordCountsWhenTheRegistryLags(t *testing.T) {
	for _, age := range []time.Duration{0, 24 * time.Hour, -time.Hour} {
		inBed(t, func(b *bed) {
			b.wantRejected(maxLag, b.record(prefix(1)+"foreign, with an id that is used later"))
			<-time.After(time.Hour)
			r := b.record(prefix(b.register("payments-value", paymentSchema).ID) + annInAvro)
			r.Timestamp = time.Now().Add(-age)
			b.answer("/", maxLag-time.Second, http.StatusNotFound, sr.ErrSchemaNotFound.Code)
			b.wantAnn(r)
		})
	}
}

func TestNewRecordWaitsForTheRegistryAfterAForeignOne(t *testing.T) {
	inBed(t, func(b *bed) {
		id := b.register("payments-value", paymentSchema).ID
		b.wantRejected(maxLag, b.record(prefix(99)))
		b.answer("/", maxLag-time.Second, http.StatusNotFound, sr.ErrSchemaNotFound.Code)
		b.wantAnn(b.record(prefix(id) + annInAvro))
	})
}

func TestRecordOutlastsAnOutageOfTheRegistry(t *testing.T) {
	for _, status := range []int{http.StatusServiceUnavailable, http.StatusNotFound, http.StatusUnauthorized} {
		inBed(t, func(b *bed) {
			id := b.register("payments-value", paymentSchema).ID
			b.answer("/", 10*maxLag, status, status)
			b.wantAnn(b.record(prefix(id) + annInAvro))
		})
	}
}

func TestForeignRecordDoesNotStopItsPartition(t *testing.T) {
	inBed(t, func(b *bed) {
		other := sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message M {}`}
		proto, _, err := b.registry.RegisterSchema("proto-value", other)
		b.must(err)
		b.requests = 0
		b.wantRejected(0, b.record("hello"), b.record(""), &kgo.Record{},
			b.record("\x00\xffno Avro"), b.record("\x01 is no GUID, however long"),
			b.record(annInAvro, kgo.RecordHeader{Key: schemaHeader, Value: []byte("\x01short")}),
			b.record(prefix(proto)), b.record(prefix(proto)))
		if b.requests != 1 {
			b.Errorf("got %d requests, want one, for the schema of protobuf", b.requests)
		}

		var numbers []*kgo.Record
		for n := range 100 {
			numbers = append(numbers, b.record(prefix(1000+n)))
		}
		b.wantRejected(maxLag, numbers...)

		ahead := b.record(prefix(99))
		ahead.Timestamp = time.Now().Add(24 * time.Hour)
		b.wantRejected(maxLag, ahead, ahead)
	})
}
