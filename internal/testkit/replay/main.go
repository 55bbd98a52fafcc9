package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	err := replay(os.Args[1:])
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "replay:", err)
		os.Exit(1)
	}
}

// replay builds the bed, and runs the schedules that a command line asks for.
func replay(args []string) error {
	o, err := parseOptions(args, os.Stderr)
	if err != nil {
		return err
	}

	// All files go into one folder, which an interrupt does not leave behind.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	folder, err := os.MkdirTemp("", "sheaf-replay")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder) //nolint:errcheck // it is temporary

	b, err := buildBed(ctx, folder, o.overlay)
	if err != nil {
		return err
	}
	tests, err := b.tests(ctx, o.test)
	if err != nil {
		return err
	}
	c := &campaign{options: o, run: b.run, out: os.Stdout}
	return c.runAll(ctx, tests)
}
