package jvm_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/metrics"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var (
	alone    = flag.Bool("alone", false, "run only Sheaf's side")
	profile  = flag.String("profile", "", "`file` for a CPU profile of Sheaf's last job; file.heap has its largest heap")
	variants = flag.String("variants", "", "further `variants` of the peers: any of pojo,rocksdb,1GB")
)

// rateUnit ends the name of each system's rate.
const rateUnit = "M-events/s"

// wanted says whether the flag -variants names a variant.
func wanted(b *testing.B, variant string) bool {
	names := strings.FieldsFunc(*variants, func(r rune) bool { return r == ',' })
	for _, name := range names {
		if !slices.Contains([]string{"pojo", "rocksdb", "1GB"}, name) {
			b.Fatalf("no variant is called %q: choose from pojo, rocksdb and 1GB", name)
		}
	}
	return slices.Contains(names, variant)
}

// jobVariable names the variable of the environment that turns the test binary into a job of Sheaf.
const jobVariable = "SHEAF_BENCH_JOB"

// job is Sheaf's side of a comparison. One of Query and Totals is set.
type job struct {
	Query   *query
	Totals  *totals
	Profile string
}

func TestMain(m *testing.M) {
	text := os.Getenv(jobVariable)
	if text == "" {
		os.Exit(m.Run())
	}
	var j job
	check(json.Unmarshal([]byte(text), &j))
	if j.Profile != "" {
		check(pprof.StartCPUProfile(must(os.Create(j.Profile))))
		go profileLargestHeap(j.Profile + ".heap")
	}
	if j.Query != nil {
		check(json.NewEncoder(os.Stdout).Encode(j.Query.run()))
	} else {
		j.Totals.run()
	}
	pprof.StopCPUProfile()
}

// profileLargestHeap runs until the process ends.
func profileLargestHeap(file string) {
	live, largest := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}, uint64(0)
	for range time.Tick(50 * time.Millisecond) {
		if metrics.Read(live); live[0].Value.Uint64() > largest {
			largest = live[0].Value.Uint64()
			f := must(os.Create(file))
			check(pprof.WriteHeapProfile(f))
			check(f.Close())
		}
	}
}

// sheafCommand returns the command that runs a job of Sheaf.
func sheafCommand(b *testing.B, j job) *exec.Cmd {
	j.Profile = *profile
	cmd := exec.CommandContext(b.Context(), must(os.Executable()))
	cmd.Env, cmd.Stderr = append(os.Environ(), jobVariable+"="+string(must(json.Marshal(j)))), os.Stderr
	return cmd
}

// buildJava builds the job in a folder with Maven, and returns its class path.
func buildJava(b *testing.B, folder string) string {
	b.Helper()
	if *alone {
		return ""
	}
	out := b.TempDir()
	mvn := exec.CommandContext(b.Context(), "mvn", "--quiet", "--batch-mode", "--file", folder, "-Dout="+out, "compile", "dependency:copy-dependencies")
	if said, err := mvn.CombinedOutput(); err != nil {
		b.Fatalf("build %s, which needs Java 17 and Maven: %v\n%s", folder, err, said)
	}
	return filepath.Join(out, "classes") + ":" + filepath.Join(out, "dependency", "*")
}

// peakMemory returns the most resident memory that a running process has had, in bytes.
func peakMemory(pid int) int64 {
	status := must(os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)))
	return 1024 * must(strconv.ParseInt(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 10, 64))
}

// processorTime returns the processor time that a running process has used.
func processorTime(pid int) time.Duration {
	const tick = 10 * time.Millisecond // the unit of /proc
	stat := string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))))
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]) // the name may hold spaces
	user, system := must(strconv.Atoi(fields[11])), must(strconv.Atoi(fields[12]))
	return time.Duration(user+system) * tick
}

// sized returns the length of an input.
func sized(events uint64) uint64 {
	if testing.Short() {
		return events / 10
	}
	return events
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
