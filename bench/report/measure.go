package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// suite is a part of the benchmarks, which is run in a process of its own.
type suite struct {
	folder     string
	benchmarks []string // names, without "Benchmark"
	args       []string // flags of the test binary
	rounds     int
}

// suites divides the benchmarks of bench and of bench/peers into suites. The peers run in several rounds, so that a slow moment of the
// machine affects all of them. Only a full run of Cost lasts long enough to count the requests of collection.
func suites(quick bool, rounds int, own, peers []string) []suite {
	once, full := []string{"-test.benchtime=1x"}, []string{"-test.benchtime=1x", fmt.Sprint("-full=", !quick)}
	compared := suite{"bench/peers", peers, once, rounds}
	longer := suite{"bench", []string{"Throughput", "Latency"}, []string{"-test.benchtime=3x", "-full"}, 1}
	if quick {
		short := []string{"-test.benchtime=1x", "-test.short"}
		compared.args, compared.rounds, longer.args = short, 1, short
	}
	operated := suite{"bench", []string{"Lifecycle", "Watched"}, full, 1}
	lean := suite{"bench", []string{"Memory", "Lean", "Nexmark", "TimerBurst", "CallBacklog", "BusyCluster"}, full, 1}
	costs := suite{"bench", []string{"Cost"}, full, 1}
	named := slices.Concat(longer.benchmarks, operated.benchmarks, lean.benchmarks, costs.benchmarks)
	others := suite{"bench", slices.DeleteFunc(slices.Clone(own), func(name string) bool { return slices.Contains(named, name) }), once, 1}
	return []suite{compared, longer, others, operated, lean, costs, billSuite(quick)}
}

// jvmSuite returns the peers on the JVM. They take their rounds in one process, which builds the jobs and fills the broker once.
func jvmSuite(quick bool, rounds int, benchmarks []string) suite {
	if quick {
		return suite{"bench/peers/jvm", benchmarks, []string{"-test.benchtime=1x", "-test.short"}, 1}
	}
	return suite{"bench/peers/jvm", benchmarks, []string{fmt.Sprintf("-test.benchtime=%dx", rounds)}, 1}
}

// durableSuite returns the comparison with Restate and DBOS, unless the run is short or their servers
// cannot be had. If benchmarks are chosen by name, that one says itself what it lacks.
func durableSuite(quick, byName bool, rounds int, benchmarks []string) []suite {
	_, noNPM := exec.LookPath("npm")
	_, noPostgres := exec.LookPath("psql")
	switch {
	case byName:
	case quick:
		return nil
	case noNPM != nil || noPostgres != nil:
		fmt.Fprintln(os.Stderr, "report: Restate and DBOS are left out: install npm and PostgreSQL 15 to measure them")
		return nil
	}
	args := []string{"-test.benchtime=1x", fmt.Sprint("-test.short=", quick), fmt.Sprint("-rounds=", rounds)}
	return []suite{{"bench/peers/durable", benchmarks, args, 1}}
}

// narrow leaves only the benchmarks with some names in the suites.
func narrow(all []suite, names []string) (chosen []suite, err error) {
	var known []string
	for _, s := range all {
		known = append(known, s.benchmarks...)
		s.benchmarks = slices.DeleteFunc(slices.Clone(s.benchmarks), func(name string) bool { return !slices.Contains(names, name) })
		if len(s.benchmarks) > 0 {
			chosen = append(chosen, s)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("no benchmark is called %q: choose from %s", name, strings.Join(slices.Sorted(slices.Values(known)), ", "))
		}
	}
	return chosen, nil
}

// measure builds the benchmarks and runs them, round after round. With repeat, each suite has that many times its rounds.
func measure(ctx context.Context, chosen []suite, repeat int) (*results, error) {
	dir, err := os.MkdirTemp("", "sheaf-bench-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a folder for temporary files
	all, built := &results{}, map[string]string{}
	for round, more := 0, true; more; round++ {
		more = false
		for _, s := range chosen {
			if round >= s.rounds*repeat {
				continue
			}
			more = true
			if built[s.folder] == "" {
				built[s.folder] = filepath.Join(dir, fmt.Sprint(len(built), ".test"))
				if err := command(ctx, s.folder, os.Stdout, "go", "test", "-c", "-o", built[s.folder], ".").Run(); err != nil {
					return nil, fmt.Errorf("build the benchmarks in %s: %w", s.folder, err)
				}
			}
			var lines bytes.Buffer
			args := append([]string{"-test.run=^$", "-test.timeout=2h", "-test.bench=^Benchmark(" + strings.Join(s.benchmarks, "|") + ")$"}, s.args...)
			if err := command(ctx, s.folder, io.MultiWriter(&lines, os.Stdout), built[s.folder], args...).Run(); err != nil {
				return nil, fmt.Errorf("run the benchmarks in %s: %w", s.folder, err)
			}
			if err := all.read(&lines); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

func command(ctx context.Context, folder string, out io.Writer, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = folder, out, os.Stderr
	return cmd
}
