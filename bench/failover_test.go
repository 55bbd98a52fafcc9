package bench_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/internal/workload"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
)

// Flags of BenchmarkFailover.
var (
	failoverURL   = flag.String("failover.url", "", "where the cluster keeps its state; default: a directory; a bucket needs -tags cloud")
	failoverMB    = flag.Uint64("failover.mb", 0, "encoded state, in MB; default 20, with -full 200")
	failoverMiB   = flag.Int64("failover.memory", 0, "the setting state.memory of each member, in MiB; default none")
	failoverRate  = flag.Uint64("failover.rate", 20_000, "events per second, once every key exists")
	failoverKills = flag.Int("failover.kills", -1, "kills; default 3, with -full 30")
)

// failoverRow is the encoded size of a key and its state, in bytes.
const failoverRow = 104

// elasticEnv makes this program a member of an elastic cluster. It holds an elasticMember in JSON. The member ends with
// its standard input.
const elasticEnv = "SHEAF_BENCH_ELASTIC"

type elasticMember struct {
	URL, ID, Gossip, Seed string
	Keys, Rate            uint64
	Began                 time.Time
	Trip                  time.Duration
	Far                   bool
	Standby               bool
	Memory                int64
}

const (
	elasticSources = 4
	elasticEpoch   = 200 * time.Millisecond
	torrent        = 100_000 // events per second and source, until every key exists
)

// growing is a source that first creates keys at the rate torrent, and then changes them at its share of a rate. It is a
// log: a second reader gets all written events at once.
type growing struct {
	source, keys, rate uint64
	began              time.Time
}

// written returns the number of events that the source has at a time.
func (g growing) written(at time.Time) uint64 {
	fill, old := g.keys/elasticSources, at.Sub(g.began).Seconds()
	filling := float64(fill) / torrent
	if old < filling {
		return uint64(max(0, old) * torrent)
	}
	return fill + uint64((old-filling)*float64(g.rate)/elasticSources)
}

func (g growing) Log() string { return fmt.Sprint("growing ", g.source) }

func (g growing) Open(_ context.Context, at uint64) (sheaf.Reader[blobEvent], error) {
	return &growingReader{growing: g, at: at}, nil
}

type growingReader struct {
	growing
	at uint64
}

func (r *growingReader) Read(ctx context.Context, into []blobEvent, _ []uint64) (int, error) {
	for r.written(time.Now()) <= r.at {
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
	n := int(min(uint64(len(into)), r.written(time.Now())-r.at))
	for i := range into[:n] {
		p := r.at + uint64(i)
		nth := p*elasticSources + r.source
		if p >= r.keys/elasticSources {
			nth = p * 0x9E3779B97F4A7C15 % r.keys
		}
		into[i].key = workload.KeyOf(nth)
		random := rand.New(rand.NewPCG(p, r.source))
		for j := range len(into[i].blob) / 8 {
			binary.LittleEndian.PutUint64(into[i].blob[8*j:], random.Uint64())
		}
	}
	r.at += uint64(n)
	return n, nil
}

func (r *growingReader) Close() error { return nil }

// runElastic runs a member in a process of its own. It writes the member's timeline to standard output.
func runElastic(arguments string) error {
	var m elasticMember
	if err := json.Unmarshal([]byte(arguments), &m); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	c := backend.ObjectStore(m.URL, m.ID)
	c.Discovery, c.SeedPeers = backend.DiscoveryDynamic, []string{m.Seed}
	c.Cluster.Listen, c.Cluster.Gossip.Listen = "127.0.0.1:0", m.Gossip
	c.Memory = backend.Size(m.Memory)
	c.Cluster.Standby = m.Standby
	app := blobs()
	app.EventCodec = blobEventCodec{}
	opening := withDelay(ctx, m.Trip)
	if m.Far {
		opening = storehook.With(opening, func(own backend.Objects) backend.Objects { return distant(own) })
	}
	in, err := sheaf.Open(opening, sheaf.Config{State: c, Epoch: elasticEpoch}, app)
	if err != nil {
		return err
	}
	for i := range uint64(elasticSources) {
		if _, err := in.Attach(ctx, fmt.Sprint("s", i), growing{i, m.Keys, m.Rate, m.Began}); err != nil {
			return err
		}
	}
	tell, warm := tellEvents(in), false
	for every := time.NewTicker(20 * time.Millisecond); ctx.Err() == nil; {
		tell()
		if m.Standby {
			warm = tellWarmth(in.Status(), warm)
		}
		select {
		case <-every.C:
		case <-ctx.Done():
		case <-in.Done():
			return in.Err()
		}
	}
	closing, stop := context.WithTimeout(context.Background(), 10*time.Second)
	defer stop()
	defer tell()
	return in.Close(closing)
}

// tellEvents returns a function that writes the new timeline entries of an instance since its last call.
func tellEvents(in interface{ Timeline() []sheaf.TimelineEntry }) func() {
	out, told := json.NewEncoder(os.Stdout), uint64(0)
	return func() {
		for _, e := range in.Timeline() {
			if e.N > told {
				told = e.N
				_ = out.Encode(e) // the reader may have ended
			}
		}
	}
}

// blobEventCodec encodes a blobEvent as 8 bytes and its blob.
type blobEventCodec struct{}

func (blobEventCodec) ID() string { return "bench blob event" }

func (blobEventCodec) Append(dst []byte, e *blobEvent) ([]byte, error) {
	return append(binary.LittleEndian.AppendUint64(dst, e.key), e.blob[:]...), nil
}

func (blobEventCodec) Decode(src []byte, e *blobEvent) error {
	if len(src) != 8+len(e.blob) {
		return fmt.Errorf("an event has %d bytes", 8+len(e.blob))
	}
	e.key = binary.LittleEndian.Uint64(src)
	copy(e.blob[:], src[8:])
	return nil
}

// herd is a cluster of member processes.
type herd struct {
	b      *testing.B
	base   elasticMember
	up     map[string]*subprocess.Process
	hold   map[string]io.Closer
	log    *ledger.Ledger
	newest *ledger.Record // newest record read so far

	mu     sync.Mutex // guards events
	events []memberEvent
}

type memberEvent struct {
	member string
	sheaf.TimelineEntry
}

func newHerd(b *testing.B, keys uint64) *herd {
	url := *failoverURL
	if url == "" {
		url = "file://" + b.TempDir()
	}
	h := &herd{b: b, up: map[string]*subprocess.Process{}, hold: map[string]io.Closer{}}
	h.base = elasticMember{
		URL: url, Seed: proctest.FreeAddress(b), Keys: keys, Rate: *failoverRate,
		Began: time.Now(), Memory: *failoverMiB << 20,
	}
	return h
}

func (h *herd) start(id string) {
	m := h.base
	m.ID, m.Gossip = id, "127.0.0.1:0"
	if len(h.up) == 0 {
		m.Gossip = m.Seed
	}
	arguments, err := json.Marshal(m)
	if err != nil {
		h.b.Fatal(err)
	}
	cmd := exec.CommandContext(context.Background(), os.Args[0])
	cmd.Env = append(os.Environ(), elasticEnv+"="+string(arguments))
	cmd.Stdout = proctest.Lines(func(line string) { h.hear(id, line) })
	h.hold[id], err = cmd.StdinPipe()
	if err != nil {
		h.b.Fatal(err)
	}
	h.up[id] = proctest.Start(h.b, cmd)
}

// hear takes a line of a member's output.
func (h *herd) hear(id, line string) {
	var e sheaf.TimelineEntry
	if json.Unmarshal([]byte(line), &e) != nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, memberEvent{id, e})
}

func (h *herd) kill(id string) {
	h.up[id].Kill()
	delete(h.up, id)
}

// lookEvery is the pause between two reads of the ledger. Records hold the time of their creation, so more frequent
// reads would not make the figures more exact, and would take processor time from the members.
const lookEvery = 50 * time.Millisecond

// await follows the ledger until a record meets a condition, and returns that record.
func (h *herd) await(what string, says func(*ledger.Record) bool) *ledger.Record {
	h.b.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	for ctx.Err() == nil {
		records, err := h.news(ctx)
		for _, rec := range records {
			if says(rec) {
				return rec
			}
		}
		if err != nil || len(records) == 0 {
			pause(h.b, lookEvery)
		}
	}
	h.b.Fatalf("%s: waited in vain; the newest record is %d of term %d, with %v", what, h.newest.Seq, h.newest.Term, h.newest.Assignment.Members)
	return nil
}

// news returns the records that were created since the last call, oldest first.
func (h *herd) news(ctx context.Context) ([]*ledger.Record, error) {
	if h.log == nil {
		c := backend.ObjectStore(h.base.URL, "observer")
		store, err := c.OpenReader(ctx)
		if err != nil {
			return nil, err
		}
		log, newest, err := ledger.OpenReader(ctx, store.Objects())
		if err != nil {
			return nil, errors.Join(err, store.Close())
		}
		h.log, h.newest = log, newest
		h.b.Cleanup(func() { _ = store.Close() })
		return []*ledger.Record{newest}, nil
	}
	newest, err := h.log.Newest(ctx, h.newest)
	if err != nil || newest.Seq == h.newest.Seq {
		return nil, err
	}
	var out []*ledger.Record
	for rec, err := range h.log.Records(ctx, newest) {
		if err != nil || rec.Seq <= h.newest.Seq {
			break
		}
		out = append([]*ledger.Record{rec}, out...)
	}
	h.newest = newest
	return out, nil
}

// even reports whether n members share the vnodes evenly.
func even(n int, rec *ledger.Record) bool {
	held := make([]int, max(1, len(rec.Assignment.Members)))
	for _, o := range rec.Assignment.Owners {
		if o < 0 {
			return false
		}
		held[o]++
	}
	return len(rec.Assignment.Members) == n && slices.Max(held)-slices.Min(held) <= 1
}

// grown reports whether every key exists, and the cluster has caught up with its sources.
func (h *herd) grown(rec *ledger.Record) bool {
	g := growing{keys: h.base.Keys, rate: h.base.Rate, began: h.base.Began}
	for i := range elasticSources {
		if cut, known := rec.CutOf(fmt.Sprint("s", i)); !known || cut.At < max(g.keys/elasticSources, g.written(rec.Time.Add(-time.Second))) {
			return false
		}
	}
	return true
}

// span returns the end times of the first and last timeline entries of a step after since; zero if there are none.
func (h *herd) span(step string, since time.Time) (first, last time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.events {
		if e.Kind != step || !e.At.After(since) {
			continue
		}
		if first.IsZero() || e.At.Before(first) {
			first = e.At
		}
		if e.At.After(last) {
			last = e.At
		}
	}
	return first, last
}

// BenchmarkFailover measures how long a cluster takes to recover from a crash, and how long keys
// pause when they move to another member. Three processes read 20,000 events a second from four
// sources, with a checkpoint every 200 ms. The keys are divided among vnodes, which are actors like
// Flink's key groups.
//
// The benchmark kills a member with kill -9, waits for the recovery, and starts the member again.
// It does so 3 times (30 with -full), and every other time it kills the coordinator, the member
// that commits. Then it adds a fourth member and shuts it down cleanly. The join and the shutdown
// each move a quarter of the vnodes.
//
// In the row loopback, nothing is delayed. In the row delay, a round trip between members takes
// 4 ms. In the row far, each request to the store takes 20 ms longer. Times are medians, and worst
// is the maximum. The first five times below all begin at the kill:
//
//   - noticed ms: until a member finds that the killed member is unreachable.
//   - taken over ms: until the first commit record that no longer lists the killed member.
//   - restored ms: until the other members have restored its vnodes from the store.
//   - replayed ms: until the sources have replayed the events that were lost.
//   - sealed ms: until the next checkpoint is committed (sealed) with every vnode running. This is
//     the whole failover.
//   - move stop ms: the pause in a planned move, from when the first vnode stops on its old member
//     until the last one resumes on its new member.
//   - state MB: the encoded size of all keys and states.
func BenchmarkFailover(b *testing.B) {
	b.Run("loopback", func(b *testing.B) { benchFailover(b, 0, false) })
	if *failoverURL == "" { // a second cluster needs a store of its own
		b.Run("delay", func(b *testing.B) { benchFailover(b, roundTrip, false) })
		b.Run("far", func(b *testing.B) { benchFailover(b, 0, true) })
	}
}

func benchFailover(b *testing.B, trip time.Duration, far bool) {
	mb, kills := scale[uint64](20, 200), scale(3, 30)
	if *failoverMB > 0 {
		mb = *failoverMB
	}
	if *failoverKills >= 0 {
		kills = *failoverKills
	}
	h := newHerd(b, mb*1_000_000/failoverRow)
	h.base.Trip, h.base.Far = trip, far
	for i := range 3 {
		h.start(fmt.Sprint("n", i))
	}
	h.await("three members, and every key", func(rec *ledger.Record) bool { return even(3, rec) && h.grown(rec) })
	var failovers, moves phases
	for b.Loop() {
		for i := range kills {
			h.failover(&failovers, i)
		}
		for range scale(1, 5) {
			h.moves(&moves)
		}
	}
	hideTime(b)
	b.ReportMetric(float64(h.base.Keys)*failoverRow/1e6, "state-MB")
	for _, name := range []string{"noticed", "taken-over", "restored", "replayed", "sealed"} {
		b.ReportMetric(failovers.median(name), name+"-ms")
	}
	b.ReportMetric(failovers.most("sealed"), "sealed-worst-ms")
	b.ReportMetric(moves.median("stopped"), "move-stop-ms")
	b.ReportMetric(moves.most("stopped"), "move-stop-worst-ms")
}

// phases holds times after an event, by name, in milliseconds.
type phases map[string][]float64

func (p *phases) add(name string, d time.Duration) {
	if *p == nil {
		*p = phases{}
	}
	(*p)[name] = append((*p)[name], float64(d)/1e6)
}

func (p phases) median(name string) float64 {
	all := slices.Sorted(slices.Values(p[name]))
	if len(all) == 0 {
		return 0
	}
	return all[len(all)/2]
}

func (p phases) most(name string) float64 {
	if len(p[name]) == 0 {
		return 0
	}
	return slices.Max(p[name])
}

// failover kills a member, waits until the others have sealed an epoch without it, and starts the member again.
func (h *herd) failover(p *phases, i int) {
	h.b.Helper()
	before := h.newest
	victim := before.Coordinator
	if i%2 == 1 {
		for _, m := range before.Assignment.Members {
			if m != before.Coordinator {
				victim = m
			}
		}
	}
	killed := time.Now()
	h.kill(victim.Instance)
	var taken time.Time // time of the first record without the member
	sealed := h.await("an epoch without the killed member", func(rec *ledger.Record) bool {
		without := !slices.Contains(rec.Assignment.Members, victim)
		if without && taken.IsZero() {
			taken = rec.Time
		}
		return without && rec.Epoch > before.Epoch && rec.Attempt.Version == rec.Assignment.Version
	})
	pause(h.b, 50*time.Millisecond) // time for the members' output to arrive
	noticed, _ := h.span("miss", killed)
	_, restored := h.span("restore", killed)
	if noticed.IsZero() || restored.IsZero() {
		h.b.Fatalf("kill %d of %s: nobody says that it was missed and its vnodes restored", i, victim.Instance)
	}
	p.add("noticed", noticed.Sub(killed))
	p.add("taken-over", taken.Sub(killed))
	p.add("restored", restored.Sub(killed))
	if _, replayed := h.span("replay", killed); !replayed.IsZero() {
		p.add("replayed", replayed.Sub(killed))
	}
	p.add("sealed", sealed.Time.Sub(killed))
	h.b.Logf("kill %d of %s: noticed after %v, taken over after %v, restored after %v, sealed after %v",
		i, victim.Instance, noticed.Sub(killed), taken.Sub(killed), restored.Sub(killed), sealed.Time.Sub(killed))
	h.start(victim.Instance)
	h.await("three members again", func(rec *ledger.Record) bool { return even(3, rec) && rec.Epoch > sealed.Epoch })
}

// moves adds a member and removes it again by plan.
func (h *herd) moves(p *phases) {
	h.b.Helper()
	for _, n := range []int{4, 3} {
		began := time.Now()
		if n == 4 {
			h.start("extra")
		} else {
			_ = h.hold["extra"].Close()
			<-h.up["extra"].Done
			delete(h.up, "extra")
		}
		rec := h.await(fmt.Sprintf("%d members", n), func(rec *ledger.Record) bool { return even(n, rec) })
		h.await("another epoch", func(next *ledger.Record) bool { return next.Epoch > rec.Epoch })
		pause(h.b, 50*time.Millisecond)
		stopped, _ := h.span("move", began)
		_, again := h.span("restore", began)
		if stopped.IsZero() || again.Before(stopped) {
			h.b.Fatalf("%d members: vnodes stopped at %v and went on at %v", n, stopped, again)
		}
		p.add("stopped", again.Sub(stopped))
		h.b.Logf("%d members after %v: vnodes stopped for %v", n, rec.Time.Sub(began), again.Sub(stopped))
	}
}
