package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

// suite is a part of the benchmarks, which is run in a process of its own.
type suite struct {
	folder string
	args   []string // flags of the test binary
	rounds int
}

// suites lists the benchmarks. The peers run in several rounds, so that a slow moment of the machine affects all of them.
func suites(quick bool) []suite {
	const peers, longer = "-test.bench=.", "-test.bench=Throughput|Latency"
	others := suite{"bench", []string{"-test.bench=.", "-test.skip=Throughput|Latency|Cost|Lifecycle|Watched", "-test.benchtime=1x"}, 1}
	operated := suite{"bench", []string{"-test.bench=Lifecycle|Watched", "-test.benchtime=1x", fmt.Sprint("-full=", !quick)}, 1}
	if quick {
		return []suite{
			{"bench/peers", []string{peers, "-test.benchtime=1x", "-test.short"}, 1},
			{"bench", []string{longer, "-test.benchtime=1x", "-test.short"}, 1},
			others,
			operated,
			costs(quick),
		}
	}
	return []suite{
		{"bench/peers", []string{peers, "-test.benchtime=1x"}, 3},
		{"bench", []string{longer, "-test.benchtime=3x", "-full"}, 1},
		others,
		operated,
		costs(quick),
	}
}

// costs returns the suite of BenchmarkCost. Only a full run lasts long enough to count the requests of collection.
func costs(quick bool) suite {
	return suite{"bench", []string{"-test.bench=Cost", "-test.benchtime=1x", fmt.Sprint("-full=", !quick)}, 1}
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
			args := append([]string{"-test.run=^$", "-test.timeout=30m"}, s.args...)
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
