package ledger_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/ledger/recordpb"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/vnode"
)

func newCodec(t testing.TB) *ledger.RecordCodec {
	t.Helper()
	codec, err := ledger.NewRecordCodec()
	if err != nil {
		t.Fatal(err)
	}
	return codec
}

func mustEncode(t testing.TB, codec *ledger.RecordCodec, r *ledger.Record) []byte {
	t.Helper()
	data, _, err := codec.Encode(r)
	if err != nil {
		t.Fatalf("encode record %d: %v", r.Seq, err)
	}
	return data
}

// goldenRecord is the record in testdata/record-v3.bin. Every field is set.
func goldenRecord() *ledger.Record {
	id := func(b byte) uuid.UUID { return uuid.UUID(bytes.Repeat([]byte{b}, 16)) }
	a, b := vnode.Member{Instance: "node-0", Incarnation: id(1), Address: "10.0.0.1:7070", AppVersion: 3}, vnode.Member{Instance: "node-1", Incarnation: id(2)}
	attempt := vnode.Attempt{Term: 3, Number: 41, Version: 5}
	slice := func(m vnode.Member, n uint64) vnode.SliceID {
		return vnode.SliceID{Activation: vnode.Activation{Incarnation: m.Incarnation, N: n}, Attempt: attempt}
	}
	base := ledger.SegmentRef{
		Epoch: 40, Instance: "node-0", ID: id(7), Size: 12_345, Footer: backend.Digest{1, 2, 3},
		From: 0, Through: 39, Vnodes: vnode.Set{0b1011}, Live: 900, Entries: 30,
	}
	delta := ledger.SegmentRef{
		Prefix: "parent/", Epoch: 41, Instance: "node-1", ID: id(8), Size: 99, Footer: backend.Digest{4},
		From: 40, Through: 41, Vnodes: vnode.Set{0b0100}, Live: 9, Entries: 1,
	}
	return &ledger.Record{
		Identity: ledger.Identity{
			Format: 3, Capacity: 4, App: "board", KeyCodec: "string", StateCodec: "cbor",
			Parent: &ledger.Parent{URL: "s3://elsewhere", Seq: 12, Epoch: 9},
			Store:  id(3), Cluster: "flights", StateShape: "Sum int\n", AppVersion: 3,
		},
		Seq: 77, Prev: backend.Digest{9, 8, 7}, Nonce: id(5), Writer: a,
		Time: time.Date(2026, 3, 4, 5, 6, 7, 89, time.UTC),
		Term: 3, Coordinator: a,
		Assignment: vnode.Assignment{
			Version: 5, Members: []vnode.Member{a, b}, Since: []uint64{2, 5}, Owners: []int{0, 1, vnode.Unowned, 0},
			Sources: []vnode.SourceOwner{{Source: "flights-0", Owner: 0, Log: "2001.csv"}, {Source: "flights-1", Owner: vnode.Unowned}},
		},
		Epoch: 41, Attempt: attempt, High: 43, Clock: 1_700_000_000_123, Over: true,
		Tips:      []vnode.SliceID{slice(a, 10), slice(b, 4), {}, slice(a, 11)},
		Segments:  []ledger.SegmentRef{base, delta},
		Cuts:      []backend.Cut{{Source: "flights-0", At: 1000, Log: "2001.csv", Newest: 978_307_200_000}, {Source: "flights-1", At: 500, Ended: true}},
		Producers: []ledger.ProducerName{{Name: "clicks", Generation: 2, Opener: 1 << 63}}, Generation: 6,
		Outputs: []ledger.Output{
			{
				Name: "alerts", Epoch: 39, Seq: 70, Shape: "string\n",
				Result: true, Last: vnode.MessageIndex{Epoch: 38, N: 9},
			},
		},
		Floor: ledger.Floor{K: 2, Seq: 60},
		Pins:  []backend.Pin{{Name: "before-the-upgrade", Seq: 61, Digest: backend.Digest{6, 1}, Epoch: 39}},

		StateVersion: 2,
	}
}

// golden returns a golden file. With UPDATE_GOLDEN=1 it writes the file first, which only a new format may need.
func golden(t testing.TB, name string, want []byte) []byte {
	t.Helper()
	path := filepath.Join("testdata", name)
	if os.Getenv("UPDATE_GOLDEN") != "" {
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestGoldenRecordKeepsItsFormat(t *testing.T) {
	codec := newCodec(t)
	want := goldenRecord()
	encoded := mustEncode(t, codec, want)
	data := golden(t, "record-v3.bin", encoded)
	got, err := codec.Decode(want.Seq, data)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got.Bare(), want) {
		t.Errorf("golden record: got %+v, want %+v", got, want)
	}
	// A better compressor may change the compressed bytes, but the uncompressed body must stay the same.
	goldenBody, err := codec.Body(data)
	if err != nil {
		t.Fatal(err)
	}
	if body, _ := codec.Body(encoded); !bytes.Equal(body, goldenBody) {
		t.Errorf("body of the golden record: got %x, want %x", body, goldenBody)
	}
	if !bytes.HasPrefix(data, []byte("SHEAFREC\x03\x00\x00\x00")) {
		t.Errorf("golden record begins with %q, want magic and format 3", data[:12])
	}
}

func TestGoldenFloorKeepsItsFormat(t *testing.T) {
	want := ledger.Floor{K: 3, Seq: 1 << 40}
	encoded := ledger.EncodeFloor(want)
	if data := golden(t, "floor-v3.bin", encoded); !bytes.Equal(encoded, data) {
		t.Errorf("floor %+v: got %x, want %x", want, encoded, data)
	}
	if got, err := ledger.DecodeFloor(3, encoded); err != nil || got != want {
		t.Errorf("floor %+v: got %+v, %v", want, got, err)
	}
	if len(encoded) != 60 {
		t.Errorf("floor has %d bytes, doc.go says 60", len(encoded))
	}
}

func TestRecordsRoundTrip(t *testing.T) {
	codec := newCodec(t)
	rapid.Check(t, func(rt *rapid.T) {
		want := drawRecord(rt)
		data, sum, err := codec.Encode(want)
		if err != nil {
			rt.Fatalf("encode: %v", err)
		}
		again, _, _ := codec.Encode(want)
		if !bytes.Equal(data, again) {
			rt.Fatalf("two encodings of one record differ")
		}
		got, err := codec.Decode(want.Seq, data)
		if err != nil {
			rt.Fatalf("decode: %v", err)
		}
		if next := got.Next(vnode.Member{}, time.Time{}); next.Prev != sum {
			rt.Fatalf("the next record follows %x, want %x", next.Prev, sum)
		}
		if !reflect.DeepEqual(got.Bare(), want) {
			rt.Fatalf("got  %+v\nwant %+v", got, want)
		}
	})
}

// drawRecord draws a consistent record.
func drawRecord(t *rapid.T) *ledger.Record {
	capacity := rapid.IntRange(1, 200).Draw(t, "capacity")
	number, id := rapid.Uint64(), drawUUID()
	epoch := func(name string) vnode.Epoch { return vnode.Epoch(number.Draw(t, name)) }
	seq := rapid.Uint64Range(1, 1<<63).Draw(t, "seq")
	members := drawMembers(t)
	floor := ledger.Floor{}
	if rapid.Bool().Draw(t, "raised") {
		floor = ledger.Floor{K: max(1, number.Draw(t, "k")), Seq: rapid.Uint64Range(1, seq).Draw(t, "floor")}
	}
	r := &ledger.Record{
		Identity: drawIdentity(t, capacity),
		Seq:      seq, Prev: drawDigest(t), Nonce: id.Draw(t, "nonce"), Writer: vnode.Member{Instance: "w", Incarnation: id.Draw(t, "writer")},
		Time:  time.Unix(rapid.Int64Range(-1<<40, 1<<40).Draw(t, "time"), rapid.Int64Range(0, 1e9-1).Draw(t, "nanos")).UTC(),
		Term:  number.Draw(t, "term"),
		Epoch: epoch("epoch"), Attempt: drawAttempt(t), High: number.Draw(t, "high"), Clock: vnode.Millis(rapid.Int64().Draw(t, "clock")),
		Assignment: vnode.Assignment{Version: number.Draw(t, "version"), Members: members, Since: drawSince(t, len(members)), Owners: drawOwners(t, capacity, len(members))},
		Tips:       drawTips(t, capacity), Segments: drawSegments(t, capacity),
		Generation: number.Draw(t, "generation"), Floor: floor, StateVersion: drawAppVersion(t), Over: rapid.Bool().Draw(t, "over"),
	}
	for _, name := range drawNames(t, "sources") {
		r.Assignment.Sources = append(r.Assignment.Sources, vnode.SourceOwner{Source: name, Owner: drawOwner(t, len(members)), Log: rapid.String().Draw(t, "log")})
		r.Cuts = append(r.Cuts, backend.Cut{Source: name, At: number.Draw(t, "at"), Ended: rapid.Bool().Draw(t, "ended"), Log: rapid.String().Draw(t, "log"), Newest: vnode.Millis(rapid.Int64().Draw(t, "newest"))})
	}
	for _, name := range drawNames(t, "producers") {
		r.Producers = append(r.Producers, ledger.ProducerName{
			Name: name, Generation: number.Draw(t, "generation"), Opener: vnode.Sender(number.Draw(t, "opener")),
		})
		r.Pins = append(r.Pins, backend.Pin{Name: name, Seq: seq - 1, Digest: backend.Digest{byte(len(name)), 1}, Epoch: epoch("pinned")})
	}
	return r
}

func drawIdentity(t *rapid.T, capacity int) ledger.Identity {
	text := func(name string) string { return rapid.String().Draw(t, name) }
	return ledger.Identity{
		Format: 3, Capacity: capacity, App: text("app"), Store: drawUUID().Draw(t, "store"), Cluster: text("cluster"),
		StateShape: text("state"), AppVersion: drawAppVersion(t),
	}
}

func drawAppVersion(t *rapid.T) int { return int(rapid.Uint32().Draw(t, "app version")) }

func drawNames(t *rapid.T, what string) []string {
	names := rapid.SliceOfNDistinct(rapid.StringN(1, 8, -1), 0, 4, rapid.ID).Draw(t, what)
	slices.Sort(names)
	return names
}

func drawUUID() *rapid.Generator[uuid.UUID] {
	return rapid.Custom(func(t *rapid.T) uuid.UUID {
		return uuid.UUID(append([]byte{1}, rapid.SliceOfN(rapid.Byte(), 15, 15).Draw(t, "uuid")...))
	})
}

func drawDigest(t *rapid.T) backend.Digest {
	return backend.Digest(append([]byte{1}, rapid.SliceOfN(rapid.Byte(), 31, 31).Draw(t, "digest")...))
}

func drawAttempt(t *rapid.T) vnode.Attempt {
	n := rapid.Uint64()
	return vnode.Attempt{Term: n.Draw(t, "term"), Number: n.Draw(t, "number"), Version: n.Draw(t, "version")}
}

func drawSince(t *rapid.T, n int) []uint64 {
	if n == 0 {
		return nil
	}
	return rapid.SliceOfN(rapid.Uint64(), n, n).Draw(t, "since")
}

func drawMembers(t *rapid.T) []vnode.Member {
	var members []vnode.Member
	for _, name := range drawNames(t, "members") {
		members = append(members, vnode.Member{Instance: name, Incarnation: drawUUID().Draw(t, "incarnation"), Address: rapid.StringMatching(`([a-z0-9.]{1,12}:[0-9]{1,5})?`).Draw(t, "address"), AppVersion: drawAppVersion(t)})
	}
	return members
}

func drawOwner(t *rapid.T, members int) int {
	return rapid.IntRange(vnode.Unowned, members-1).Draw(t, "owner")
}

func drawOwners(t *rapid.T, capacity, members int) []int {
	owners := make([]int, capacity)
	for v := range owners {
		owners[v] = drawOwner(t, members)
	}
	return owners
}

func drawTips(t *rapid.T, capacity int) []vnode.SliceID {
	lives := rapid.SliceOfN(drawUUID(), 1, 3).Draw(t, "lives")
	tips := make([]vnode.SliceID, capacity)
	for v := range tips {
		if rapid.Bool().Draw(t, "captured") {
			life := vnode.Activation{Incarnation: rapid.SampledFrom(lives).Draw(t, "life"), N: rapid.Uint64().Draw(t, "n")}
			tips[v] = vnode.SliceID{Activation: life, Attempt: drawAttempt(t)}
		}
	}
	return tips
}

func drawSegments(t *rapid.T, capacity int) []ledger.SegmentRef {
	var segments []ledger.SegmentRef
	size := rapid.Int64Range(0, 1<<62)
	for through := range rapid.Uint64Range(0, 3).Draw(t, "segments") {
		s := ledger.SegmentRef{
			Epoch: vnode.Epoch(rapid.Uint64().Draw(t, "epoch")), Instance: rapid.StringN(1, 9, -1).Draw(t, "instance"),
			ID: drawUUID().Draw(t, "id"), Size: size.Draw(t, "size"), Footer: drawDigest(t),
			From: vnode.Epoch(rapid.Uint64Range(0, through).Draw(t, "from")), Through: vnode.Epoch(through),
			Live: size.Draw(t, "live"), Entries: size.Draw(t, "entries"),
		}
		for _, v := range rapid.SliceOfN(rapid.IntRange(0, capacity-1), 0, 9).Draw(t, "vnodes") {
			s.Vnodes.Add(vnode.ID(v))
		}
		segments = append(segments, s)
	}
	return segments
}

// A record of 4,096 vnodes, 3 instances and 48 live segments stays under 64 KB.
func TestLargeRecordStaysUnder64KB(t *testing.T) {
	const capacity, instances, live, bound = 4096, 3, 48, 64_000
	codec := newCodec(t)
	for _, scattered := range []bool{false, true} {
		r := largeRecord(capacity, instances, live, scattered)
		data := mustEncode(t, codec, r)
		t.Logf("scattered %v: %d bytes", scattered, len(data))
		if len(data) > bound {
			t.Errorf("record of %d vnodes, %d instances and %d segments, scattered %v: %d bytes, want at most %d", capacity, instances, live, scattered, len(data), bound)
		}
	}
}

// largeRecord returns the record of a busy store. Activations have consecutive numbers, and every vnode of an instance
// needs the instance's segments. If scattered is set, vnodes belong to random instances, and about half of them need
// each segment.
func largeRecord(capacity, instances, live int, scattered bool) *ledger.Record {
	rng := rand.New(rand.NewPCG(1, 2))
	newID := func() (id uuid.UUID) {
		for i := range id {
			id[i] = byte(rng.Uint32())
		}
		return id
	}
	r := &ledger.Record{
		Identity: ledger.Identity{
			Format: 3, Store: uuid.New(), Capacity: capacity, App: "routedays", KeyCodec: "string", StateCodec: "cbor",
		},
		Seq: 1 << 20, Prev: backend.Digest(slices.Concat(make([]byte, 16), []byte("0123456789abcdef"))), Nonce: newID(),
		Epoch: 1 << 20, Attempt: vnode.Attempt{Term: 7, Number: 1 << 20, Version: 9}, High: 1 << 20,
	}
	for i := range instances {
		r.Assignment.Members = append(r.Assignment.Members, vnode.Member{Instance: fmt.Sprintf("node-%d", i), Incarnation: newID()})
	}
	owned := make([]vnode.Set, instances)
	restored := make([]uint64, instances)
	for v := range capacity {
		owner := v % instances
		if scattered {
			owner = rng.IntN(instances)
		}
		owned[owner].Add(vnode.ID(v))
		restored[owner]++
		life := vnode.Activation{Incarnation: r.Assignment.Members[owner].Incarnation, N: restored[owner]}
		r.Assignment.Owners = append(r.Assignment.Owners, owner)
		r.Tips = append(r.Tips, vnode.SliceID{Activation: life, Attempt: r.Attempt})
	}
	for i := range live {
		through := vnode.Epoch(1<<20 - live + i)
		s := ledger.SegmentRef{
			Epoch: through, Instance: fmt.Sprintf("node-%d", i%instances), ID: newID(), Size: rng.Int64N(1 << 30),
			From: through - 1, Through: through, Vnodes: owned[i%instances].Clone(), Live: rng.Int64N(1 << 30), Entries: rng.Int64N(1 << 20),
		}
		for b := range s.Footer {
			s.Footer[b] = byte(rng.Uint32())
		}
		for v := range capacity {
			if scattered && rng.IntN(2) == 0 {
				s.Vnodes.Remove(vnode.ID(v))
			}
		}
		r.Segments = append(r.Segments, s)
	}
	return r
}

// I10: a damaged record is refused with an error that names its object.
func TestDamagedRecordIsRefusedByName(t *testing.T) {
	codec := newCodec(t)
	r := goldenRecord()
	data := mustEncode(t, codec, r)
	body, err := codec.Body(data)
	if err != nil {
		t.Fatal(err)
	}
	bomb := make([]byte, 17<<20)
	cases := map[string][]byte{
		"empty":         nil,
		"short":         data[:20],
		"truncated":     data[:len(data)-1],
		"longer":        append(slices.Clone(data), 0),
		"wrong magic":   append([]byte("SHEAFFLR"), data[8:]...),
		"format 0":      codec.Wrap(body, 0),
		"no message":    codec.Wrap([]byte("\xff\xff\xff"), 3),
		"too large":     codec.Wrap(bomb, 3),
		"nothing in it": codec.Wrap(nil, 3),
		"unknown field": codec.Wrap(protowire.AppendVarint(protowire.AppendTag(slices.Clone(body), 99, protowire.VarintType), 1), 3),
		"unknown field of a member": codec.Wrap(append(slices.Clone(body),
			protowire.AppendBytes(protowire.AppendTag(nil, 5, protowire.BytesType), protowire.AppendVarint(protowire.AppendTag(nil, 77, protowire.VarintType), 1))...), 3),
	}
	for name, damaged := range cases {
		t.Run(name, func(t *testing.T) { wantCorrupt(t, codec, r.Seq, damaged) })
	}
	t.Run("another's key", func(t *testing.T) { wantCorrupt(t, codec, r.Seq+1, data) })
	for bit := range len(data) * 8 {
		flipped := slices.Clone(data)
		flipped[bit/8] ^= 1 << (bit % 8)
		wantCorrupt(t, codec, r.Seq, flipped)
	}
}

// I10: a body that no writer of this format writes is refused, even with a right digest.
func TestInconsistentBodyIsCorrupt(t *testing.T) {
	codec := newCodec(t)
	body, err := codec.Body(mustEncode(t, codec, goldenRecord()))
	if err != nil {
		t.Fatal(err)
	}
	for want, spoil := range map[string]func(*recordpb.Record){
		"vnode_capacity is 0":      func(m *recordpb.Record) { m.Identity = nil },
		"holds record 78":          func(m *recordpb.Record) { m.Seq = 78 },
		"a UUID of 17 bytes":       func(m *recordpb.Record) { m.Nonce = make([]byte, 17) },
		"a digest of 31 bytes":     func(m *recordpb.Record) { m.Prev = m.Prev[1:] },
		"1000000000 nanoseconds":   func(m *recordpb.Record) { m.TimeNanos = 1e9 },
		"columns of 4, 4 and 3":    func(m *recordpb.Record) { m.Tips.Attempt = m.Tips.Attempt[1:] },
		"incarnation 9 of 3":       func(m *recordpb.Record) { m.Tips.Incarnation[2] = 9 },
		"attempt 9 of 2":           func(m *recordpb.Record) { m.Tips.Attempt[2] = 9 },
		"member 2 of 2":            func(m *recordpb.Record) { m.Assignment.Owners[3] = 3 },
		"a size of 92233720368547": func(m *recordpb.Record) { m.Segments[0].Size = 1 << 63 },
		"a set of vnodes of 2":     func(m *recordpb.Record) { m.Segments[0].Vnodes = []byte{1, 0} },
		"a set of vnodes of 9000":  func(m *recordpb.Record) { m.Segments[0].Vnodes = bytes.Repeat([]byte{1}, 9000) },
		"segment 1 has no name":    func(m *recordpb.Record) { m.Segments[1].Id = nil },
		"tips for 0 vnodes of 4":   func(m *recordpb.Record) { m.Tips = nil },
		"owners for 0 vnodes of 4": func(m *recordpb.Record) { m.Assignment = nil },
	} {
		var m recordpb.Record
		if err := proto.Unmarshal(body, &m); err != nil {
			t.Fatal(err)
		}
		spoil(&m)
		spoilt, err := proto.Marshal(&m)
		if err != nil {
			t.Fatal(err)
		}
		_, err = codec.Decode(77, codec.Wrap(spoilt, 3))
		var corrupt *backend.CorruptError
		if !errors.As(err, &corrupt) || !strings.Contains(corrupt.Reason, want) {
			t.Errorf("body spoilt in %q: got %v", want, err)
		}
	}
}

func wantCorrupt(t *testing.T, codec *ledger.RecordCodec, seq uint64, data []byte) {
	t.Helper()
	_, err := codec.Decode(seq, data)
	var corrupt *backend.CorruptError
	if !errors.As(err, &corrupt) || corrupt.Object != fmt.Sprintf("ledger/%020d", seq) {
		t.Fatalf("record %d of %d bytes: got %v, want a CorruptError that names it", seq, len(data), err)
	}
}

func TestRecordOfAnotherFormatIsRefused(t *testing.T) {
	codec := newCodec(t)
	for _, version := range []uint32{2, layout.NewestFormat + 1} {
		_, err := codec.Decode(7, codec.Wrap([]byte("whatever the format may be"), version))
		var other *backend.FormatError
		if !errors.As(err, &other) || other.Version != version || other.Supported != layout.NewestFormat {
			t.Errorf("record of format %d: got %v, want a FormatError", version, err)
		}
	}
}

// An inconsistent record is refused when it is written.
func TestInconsistentRecordIsRefused(t *testing.T) {
	codec := newCodec(t)
	cases := map[string]func(*ledger.Record){
		"capacity":            func(r *ledger.Record) { r.Identity.Capacity = 0 },
		"owners":              func(r *ledger.Record) { r.Assignment.Owners = r.Assignment.Owners[1:] },
		"member":              func(r *ledger.Record) { r.Assignment.Owners[1] = 2 },
		"since when":          func(r *ledger.Record) { r.Assignment.Since = r.Assignment.Since[1:] },
		"member -2":           func(r *ledger.Record) { r.Assignment.Owners[1] = -2 },
		"flights-0\" belongs": func(r *ledger.Record) { r.Assignment.Sources[0].Owner = 2 },
		"tips":                func(r *ledger.Record) { r.Tips = r.Tips[1:] },
		"follow":              func(r *ledger.Record) { r.Prev = backend.Digest{} },
		"nonce":               func(r *ledger.Record) { r.Nonce = uuid.Nil },
		"floor is 78":         func(r *ledger.Record) { r.Floor.Seq = 78 },
		"floor number 0":      func(r *ledger.Record) { r.Floor.K = 0 },
		"holds vnode 64":      func(r *ledger.Record) { r.Segments[0].Vnodes = vnode.Set{0, 1} },
		"segments 0 and 1":    func(r *ledger.Record) { slices.Reverse(r.Segments) },
		"above 40 through 3":  func(r *ledger.Record) { r.Segments[1].From, r.Segments[1].Through = 40, 3 },
		"members":             func(r *ledger.Record) { r.Assignment.Members[1] = r.Assignment.Members[0] },
		"cuts":                func(r *ledger.Record) { slices.Reverse(r.Cuts) },
		"savepoint":           func(r *ledger.Record) { r.Pins[0].Seq = 77 },
		"this release writes": func(r *ledger.Record) { r.Identity.Format = layout.NewestFormat + 1 },
		"which store":         func(r *ledger.Record) { r.Identity.Store = uuid.Nil },
	}
	for want, spoil := range cases {
		r := goldenRecord()
		spoil(r)
		if _, _, err := codec.Encode(r); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("record spoilt in %q: got %v", want, err)
		}
	}
}

func TestRecordOverTheBoundIsRefused(t *testing.T) {
	r := goldenRecord()
	r.Identity.App = strings.Repeat("x", 16<<20)
	if _, _, err := newCodec(t).Encode(r); err == nil || !strings.Contains(err.Error(), "the bound is 16777216") {
		t.Errorf("record of more than 16 MiB: got %v, want an error that names the bound", err)
	}
}

// TestSmallRecordTakesLittleMemory: millions of empty parts compress to a few bytes.
func TestSmallRecordTakesLittleMemory(t *testing.T) {
	slowtest.Bulky(t)
	codec := newCodec(t)
	for name, part := range map[string][]byte{
		"segments": {15<<3 | 2, 0},
		"tips":     {14<<3 | 2, 2, 1<<3 | 2, 0},
	} {
		data := codec.Wrap(bytes.Repeat(part, 8<<20/len(part)*2-1), 3)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		wantCorrupt(t, codec, 77, data)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 256<<20 {
			t.Errorf("record of %d bytes with empty %s: it took %d MiB, want at most 256", len(data), name, used>>20)
		}
	}
}

// FuzzRecord decodes arbitrary bytes as a record's object, which must not panic.
func FuzzRecord(f *testing.F) {
	codec := newCodec(f)
	seed := golden(f, "record-v3.bin", nil)
	f.Add(seed)
	f.Add(seed[:40])
	f.Fuzz(func(t *testing.T, data []byte) {
		if r, err := codec.Decode(77, data); err == nil && r.Seq != 77 {
			t.Fatalf("record 77 decodes as %d", r.Seq)
		}
	})
}

// FuzzRecordBody decodes arbitrary bytes as a record's body. It must not panic, and accepted records must round-trip.
func FuzzRecordBody(f *testing.F) {
	codec := newCodec(f)
	body, err := codec.Body(golden(f, "record-v3.bin", nil))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(body)
	f.Fuzz(func(t *testing.T, body []byte) {
		r, err := ledger.DecodeRecordBody(77, body)
		if err != nil {
			return
		}
		again, err := codec.Decode(77, mustEncode(t, codec, r))
		if err != nil || !reflect.DeepEqual(again.Bare(), r) {
			t.Fatalf("record does not round-trip: %v\ngot  %+v\nwant %+v", err, again, r)
		}
	})
}

func FuzzFloor(f *testing.F) {
	f.Add(golden(f, "floor-v3.bin", nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		floor, err := ledger.DecodeFloor(3, data)
		if err == nil && !bytes.Equal(ledger.EncodeFloor(floor), data) {
			t.Fatalf("floor %+v does not round-trip from %x", floor, data)
		}
	})
}

func TestDamagedFloorIsRefusedByName(t *testing.T) {
	data := ledger.EncodeFloor(ledger.Floor{K: 3, Seq: 9})
	check := func(k uint64, data []byte) {
		t.Helper()
		_, err := ledger.DecodeFloor(k, data)
		var corrupt *backend.CorruptError
		if !errors.As(err, &corrupt) || corrupt.Object != fmt.Sprintf("ledger/floor/%d", k) {
			t.Errorf("floor %d of %d bytes: got %v, want a CorruptError that names it", k, len(data), err)
		}
	}
	for bit := range len(data) * 8 {
		flipped := slices.Clone(data)
		flipped[bit/8] ^= 1 << (bit % 8)
		check(3, flipped)
	}
	check(3, data[:59])
	check(4, data)
	check(3, ledger.EncodeFloor(ledger.Floor{K: 3}))
	tooLong := binary.LittleEndian.AppendUint32(data, 0)
	check(3, tooLong)
}

func BenchmarkRecord(b *testing.B) {
	codec := newCodec(b)
	r := largeRecord(4096, 3, 48, false)
	data := mustEncode(b, codec, r)
	b.Run("encode", func(b *testing.B) {
		for b.Loop() {
			mustEncode(b, codec, r)
		}
		b.ReportMetric(float64(len(data)), "B/record")
	})
	b.Run("decode", func(b *testing.B) {
		for b.Loop() {
			if _, err := codec.Decode(r.Seq, data); err != nil {
				b.Fatal(err)
			}
		}
	})
}
