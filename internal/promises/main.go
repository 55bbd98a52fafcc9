package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	switch {
	case len(args) == 2 && args[0] == "list":
		return list(ctx, args[1])
	case len(args) == 0 || args[0] != "check":
		return errors.New("usage: promises check [PART…] | promises list PART")
	}
	parts := args[1:]
	if len(parts) == 0 {
		parts = []string{"api", "commands", "config", "record"}
	}
	var errs []error
	for _, part := range parts {
		errs = append(errs, check(ctx, part))
	}
	return errors.Join(errs...)
}

func list(ctx context.Context, part string) error {
	now, err := current(ctx, part, nil)
	if err != nil {
		return err
	}
	_, err = os.Stdout.WriteString(now.String())
	return err
}

// check compares a part with every release that recorded it.
func check(ctx context.Context, part string) error {
	pattern := filepath.Join("internal", "promises", "released", "*", part+".txt")
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		return errors.Join(fmt.Errorf("check %s: no file matches %s", part, pattern), err)
	}
	var errs []error
	for _, file := range files {
		if err := checkFile(ctx, part, file); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", file, err))
		}
	}
	return errors.Join(errs...)
}

func checkFile(ctx context.Context, part, file string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	released, err := surface.Parse(string(text))
	if err != nil {
		return err
	}
	now, err := current(ctx, part, released)
	if err != nil {
		return err
	}
	if broken := released.BrokenBy(now); len(broken) > 0 {
		return fmt.Errorf("%d of %d facts no longer hold:\n\t%s", len(broken), len(released), strings.Join(broken, "\n\t"))
	}
	fmt.Printf("%s: all %d facts hold\n", file, len(released))
	return nil
}

// current returns the facts of a part that hold now. Types have the names that a release gave them.
func current(ctx context.Context, part string, released surface.Facts) (surface.Facts, error) {
	switch part {
	case "api":
		packages, err := surface.Load(ctx)
		if err != nil {
			return nil, err
		}
		return surface.API(packages, released), nil
	case "commands":
		return surface.Commands(ctx, "demo", "sheaf")
	case "config":
		return surface.Config(), nil
	case "record":
		return surface.Record(), nil
	}
	return nil, fmt.Errorf("no part %q: want api, commands, config or record", part)
}
