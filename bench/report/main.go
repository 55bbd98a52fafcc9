// Command report runs all benchmarks of Sheaf and of its peers, and writes the folder's RESULTS.md with plots. It also
// replaces the figures of the README:
//
//	go run ./bench/report                  everything, on a machine that does nothing else
//	go run ./bench/report -repeat 5        the medians of five times as many rounds
//	go run ./bench/report -quick -o bin    every benchmark once and briefly; the results go to the folder bin
//	go run ./bench/report -cost            only the section Cost, which counts requests and so needs no idle machine
//
// It must run in the root folder of the module. A benchmark that is added to bench or to bench/peers gets a section of the
// results by itself: its comment, and a table of its metrics.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

const usual = "bench" // folder of the results, if the flag -o names no other

func main() {
	quick := flag.Bool("quick", false, "run every benchmark once and briefly")
	repeat := flag.Int("repeat", 1, "how often to measure everything")
	out := flag.String("o", usual, "folder for RESULTS.md and the plots; the README changes only with the default")
	cost := flag.Bool("cost", false, "measure only the costs, and replace their section of RESULTS.md")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, *quick, *cost, *repeat, *out)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "report:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, quick, cost bool, repeat int, out string) error {
	commit, began := commitOf(ctx), time.Now()
	chosen := suites(quick)
	if cost {
		chosen = []suite{costs(quick)}
	}
	all, err := measure(ctx, chosen, repeat)
	if err != nil {
		return err
	}
	docs, err := comments("bench/*_test.go", "bench/peers/*_test.go")
	if err != nil {
		return err
	}
	origin := fmt.Sprintf("Measured on %s at commit %s with %s, in %.0f minutes: %d cores of %s, %s/%s, %s.",
		began.UTC().Format(time.DateOnly), commit, commandLine(), time.Since(began).Minutes(),
		runtime.NumCPU(), all.cpu, runtime.GOOS, runtime.GOARCH, runtime.Version())
	if quick {
		origin = "**A short run, which shows the form of the results. Its figures are not reliable.** " + origin
	}
	if cost {
		return replaceSection(filepath.Join(out, "RESULTS.md"), "Cost", origin+"\n\n"+docs["Cost"]+"\n"+table(all.of("Cost")))
	}
	if err := write(out, origin, all, docs); err != nil || filepath.Clean(out) != usual {
		return err
	}
	return replaceExcerpt("README.md", excerpt(origin, all))
}

func commandLine() string {
	return "`" + strings.Join(append([]string{"go run ./bench/report"}, os.Args[1:]...), " ") + "`"
}

// commitOf names the commit in the current folder, and says whether files differ from it.
func commitOf(ctx context.Context) string {
	commit, err1 := exec.CommandContext(ctx, "git", "rev-parse", "--short=12", "HEAD").Output()
	changes, err2 := exec.CommandContext(ctx, "git", "status", "--porcelain").Output()
	name := strings.TrimSpace(string(commit))
	switch {
	case err1 != nil || err2 != nil:
		return "(unknown)"
	case len(changes) > 0:
		return name + " with changes"
	default:
		return name
	}
}
