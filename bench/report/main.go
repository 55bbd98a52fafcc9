// Command report runs the benchmarks of Sheaf and of its peers, and writes the folder's RESULTS.md
// with plots. The rows of the README go to HEADLINES.md. It also replaces the figures of the README
// and of docs/operate/storage.md:
//
//	go run ./bench/report                  the rows of the README, in three rounds
//	go run ./bench/report -all             everything, with five rounds beside each peer
//	go run ./bench/report -only Lean,Ask   only these benchmarks, as -all runs them
//	go run ./bench/report -cost            the same as -only Cost,Bill, which count requests
//	go run ./bench/report -rounds 7        seven rounds beside each peer
//	go run ./bench/report -repeat 5        the medians of five times as many rounds
//	go run ./bench/report -quick -o bin    every benchmark once and briefly, into the folder bin
//
// With -readme, the flags -only and -quick measure only rows of the README too.
//
// Run it in the root folder of the module, and commit what it has written. Except for -cost, the
// machine must do nothing else. On two cores, allow 20 minutes for the rows of the README, and over
// two hours for -all, which runs once for each release.
//
// When a benchmark ends, the command prints its minutes and saves its section, which names the
// commit. So an interruption loses only unfinished benchmarks. If a benchmark fails, it keeps its
// old section, the others run, and then the command fails. A benchmark that is added to bench or to
// its peers gets a section by itself: its comment, and a table of its metrics.
//
// Flink and Kafka Streams need Java 17 and Maven, and Restate and DBOS need npm and PostgreSQL 15.
// Without these they are left out, and keep their old figures. SQLite needs a C compiler and its
// shared library. Two examples have benchmarks of their own, which the command does not run:
//
//	go -C examples test ./orders -run '^$' -bench Paid      how soon orders are paid while one payment hangs
//	go -C examples test ./webhooks -run '^$' -bench Delay   how soon deliveries begin while some customers are down
package main

import (
	"context"
	"errors"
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
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "report:", err)
		os.Exit(1)
	}
}

// run measures what a command line asks for, and writes the results.
func run(ctx context.Context, args []string) error {
	p, err := parsePlan(args)
	if err != nil {
		return err
	}
	chosen, docs, err := p.choose()
	if err != nil {
		return err
	}
	commit, began := commitOf(ctx), time.Now()
	if err := prepare(p.out, docs); err != nil {
		return err
	}
	save := func(name string, measured *results, took time.Duration) (err error) {
		origin := p.origin(began, commit, measured.cpu, took)
		if p.readme {
			err = updateReadmeRows(p.out, origin, name, measured)
		} else {
			err = update(p.out, origin, measured, docs)
		}
		if err != nil {
			return err
		}
		// The documents follow at once, so that they agree with the results after an interruption.
		return publish(p.out)
	}
	failed, err := measure(ctx, chosen, p.repeat, save)
	fmt.Printf("report: %.1f minutes in all\n", time.Since(began).Minutes())
	return errors.Join(err, p.failure(failed))
}

// origin returns the line of origin for a section.
func (p plan) origin(day time.Time, commit, cpu string, took time.Duration) string {
	cores := fmt.Sprint(runtime.NumCPU(), " cores")
	if cpu != "" { // only benchmarks name it
		cores += " of " + cpu
	}
	line := fmt.Sprintf(originBegins+"on %s at commit %s with %s, in %.1f minutes: %s, %s/%s, %s.",
		day.UTC().Format(time.DateOnly), commit, commandLine(), took.Minutes(),
		cores, runtime.GOOS, runtime.GOARCH, runtime.Version())
	if p.quick {
		return quickOriginBegins + line
	}
	return line
}

// failure returns the error for some benchmarks that have failed; nil if there are none.
func (p plan) failure(failed []string) error {
	if len(failed) == 0 {
		return nil
	}
	flags := "-only " + strings.Join(failed, ",")
	if p.readme {
		flags = "-readme " + flags
	}
	return fmt.Errorf("some benchmarks have failed, and only the results of the others are written: "+
		"fix the failures above, then run the report with %s", flags)
}

// publish brings the headlines in a folder up to date, and for the usual folder the figures of the documents.
func publish(out string) error {
	missing, err := writeHeadlines(out)
	if err != nil || filepath.Clean(out) != usual {
		return err
	}
	if err := replaceExcerpt("docs/operate/storage.md", filepath.Join(out, resultsName), billTable); err != nil {
		return err
	}
	if missing != "" {
		fmt.Fprintf(os.Stderr, "report: the README stays as it is, since the results lack %q\n", missing)
		return nil
	}
	return replaceExcerpt("README.md", filepath.Join(out, headlinesName), excerpt)
}

func commandLine() string {
	return "`" + strings.Join(append([]string{"go run ./bench/report"}, os.Args[1:]...), " ") + "`"
}

// commitOf names the commit in the current folder, and says whether files differ from it.
// Documents and plots do not count: they change no figure, and an earlier report has written some.
func commitOf(ctx context.Context) string {
	commit, err1 := exec.CommandContext(ctx, "git", "rev-parse", "--short=12", "HEAD").Output()
	changes, err2 := exec.CommandContext(ctx, "git", "status", "--porcelain", ":!*.md", ":!*.svg").Output()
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
