// Command testlog reads the output of go test -json, and prints what a plain go test would: a line
// for each package, and the output of what has failed. It also appends a line for each test and
// each package to a file, which the scripts of .ci read:
//
//	go test -json ./... | go run ./internal/testkit/testlog FILE
//
// Such a line has the verdict (pass, fail or skip), the seconds, the package, and the test if any.
// The exit code says nothing about the tests, so use it with the shell's option pipefail.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go test -json | testlog FILE")
	}
	file, err := os.OpenFile(os.Args[1], os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(convert(os.Stdin, os.Stdout, file), file.Close()); err != nil {
		log.Fatal(err)
	}
}

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

func convert(events io.Reader, screen, verdicts io.Writer) error {
	running := map[string][]event{} // by package
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 64<<20) // one event holds all that the compiler says about a package
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(screen, lines.Text())
			continue
		}
		switch e.Action {
		case "build-output":
			fmt.Fprint(screen, e.Output)
		case "output":
			running[e.Package] = append(running[e.Package], e)
		case "pass", "fail", "skip":
			_, err := fmt.Fprintf(verdicts, "%s %.2f %s %s\n", e.Action, e.Elapsed, e.Package, e.Test)
			if err != nil {
				return err
			}
			running[e.Package] = append(running[e.Package], e)
			if e.Test == "" {
				printPackage(screen, running[e.Package], e.Action == "fail")
				delete(running, e.Package)
			}
		}
	}
	for _, unfinished := range running {
		printPackage(screen, unfinished, true)
	}
	return lines.Err()
}

// printPackage prints the line that sums a package up. If the package has failed, it prints all but
// the output of the tests that have ended well: after a crash or a timeout, a test has no verdict.
func printPackage(screen io.Writer, events []event, failed bool) {
	sound := map[string]bool{}
	for _, e := range events {
		if e.Action == "pass" || e.Action == "skip" {
			sound[e.Test] = true
		}
	}
	for _, e := range events {
		word, _, _ := strings.Cut(e.Output, " ")
		if word == "panic:" {
			delete(sound, e.Test) // go test may give a timeout to the last test that has passed
		}
		summary := e.Test == "" && (word == "ok" || word == "?")
		if summary || failed && !sound[e.Test] && word != "===" {
			fmt.Fprint(screen, e.Output)
		}
	}
}
