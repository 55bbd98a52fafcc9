package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

var (
	messages = flag.Uint64("messages", 200_000, "number of messages")
	kills    = flag.Int("kills", stages, "number of kills")
)

// processes are the running stages.
type processes struct {
	setup
	t       *testing.T
	running [stages]*subprocess.Process
	heap    [stages]atomic.Uint64 // the most so far
	sealed  atomic.Uint64
}

func startStages(t *testing.T) *processes {
	p := &processes{t: t, setup: setup{dir: t.TempDir(), port: proctest.FreePorts(t, stages), messages: *messages}}
	for stage := writerStage; stage >= 0; stage-- {
		p.start(stage)
	}
	return p
}

func (p *processes) start(stage int) {
	args := []string{"stage", p.dir, fmt.Sprint(p.port), fmt.Sprint(p.messages), fmt.Sprint(stage)}
	p.running[stage] = proctest.Follow(p.t, exec.CommandContext(p.t.Context(), os.Args[0], args...), func(line string) {
		var what string
		var n uint64
		_, _ = fmt.Sscan(line, &what, &n) // other lines match no case
		switch what {
		case "heap":
			p.heap[stage].Store(max(p.heap[stage].Load(), n))
		case "sealed":
			if before := p.sealed.Swap(n); n < before {
				p.t.Errorf("the producer was told that %d is sealed, and then %d", before, n)
			}
		}
	})
}

// await waits until a count is reached, and fails if it stands still for a minute and a half.
func (p *processes) await(what string, count func() uint64, want uint64) {
	p.t.Helper()
	for last, since := count(), time.Now(); last < want; <-time.After(20 * time.Millisecond) {
		for stage, process := range p.running {
			if process.HasEnded() {
				p.t.Fatalf("stage %d has ended: %v", stage, process.Err())
			}
		}
		if now := count(); now != last {
			last, since = now, time.Now()
		} else if time.Since(since) > 90*time.Second {
			p.t.Fatalf("%s stays at %d, want %d", what, last, want)
		}
	}
}

func (p *processes) awaitSealed(n uint64) { p.await("the sealed number", p.sealed.Load, n) }

// wantPlainLoop compares the lines of the last actor, and the stored states, with those of a plain loop.
func (p *processes) wantPlainLoop() {
	states, want := map[uint64]chain{}, []string{}
	for n := range p.messages + 1 {
		for _, event := range eventsOf(n) {
			c := states[keyOf(event)]
			if line, due := c.add(event); due {
				want = append(want, line)
			}
			states[keyOf(event)] = c
		}
	}
	var text []byte
	p.awaitSealed(p.messages)
	p.await("the number of lines", func() uint64 {
		text, _ = os.ReadFile(p.file()) // it may not exist yet
		return uint64(bytes.Count(text, []byte("\n")))
	}, uint64(len(want)))
	var got []string
	for line := range strings.Lines(string(text)) {
		_, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		got = append(got, value)
	}
	if !maps.EqualFunc(byKey(got), byKey(want), slices.Equal) {
		p.t.Errorf("the %d lines of the last actor are not the %d of a plain loop", len(got), len(want))
	}
	if !maps.Equal(p.storedStates(), states) {
		p.t.Error("the stored states are not those of a plain loop")
	}
}

func byKey(lines []string) map[string][]string {
	all := map[string][]string{}
	for _, line := range lines {
		key, _, _ := strings.Cut(line, " ")
		all[key] = append(all[key], line)
	}
	return all
}

func (p *processes) storedStates() map[uint64]chain {
	p.running[sheafStage].Kill()
	discard := sheaf.SinkFunc[string](func(context.Context, sheaf.Messages[string]) error { return nil })
	in, err := sheaf.Open(p.t.Context(), p.config(), chains(discard))
	must(err)
	defer in.Close(p.t.Context())
	scan := in.Scan(p.t.Context())
	states := maps.Collect(scan.All())
	must(scan.Err())
	return states
}

func TestPipelineIsExactThroughKills(t *testing.T) {
	p, order := startStages(t), rand.Perm(stages)
	for kill := range *kills {
		p.awaitSealed(p.messages * uint64(kill+1) / uint64(*kills+2))
		stage := order[kill%stages]
		p.running[stage].Kill()
		t.Logf("%s: killed stage %d at number %d", time.Now().Format(time.TimeOnly), stage, p.sealed.Load())
		p.start(stage)
	}
	p.wantPlainLoop()
}

func TestMemoryIsBoundedWhileTheLastActorIsStopped(t *testing.T) {
	const most = 64 << 20
	p := startStages(t)
	p.awaitSealed(1)
	must(p.running[writerStage].Suspend())
	for _, n := range []uint64{p.messages / 10, p.messages} {
		p.awaitSealed(n)
		for stage := range writerStage {
			heap := p.heap[stage].Load()
			t.Logf("after %d messages, stage %d has had a live heap of at most %d KiB", n, stage, heap>>10)
			if heap > most || n == p.messages && heap == 0 {
				t.Errorf("stage %d: got a heap of %d bytes, want 1 to %d", stage, heap, most)
			}
		}
	}
	must(p.running[writerStage].Resume())
	p.wantPlainLoop()
}
