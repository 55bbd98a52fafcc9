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
		parts = allParts()
	}
	var errs []error
	for _, part := range parts {
		errs = append(errs, check(ctx, part))
	}
	return errors.Join(errs...)
}

func list(ctx context.Context, part string) error {
	now, err := observe(ctx, part)
	if err != nil {
		return err
	}
	_, err = os.Stdout.WriteString(now(nil).String())
	return err
}

// check compares a part with every release that recorded it.
func check(ctx context.Context, part string) error {
	now, err := observe(ctx, part)
	if err != nil {
		return fmt.Errorf("check %s: %w", part, err)
	}
	releases, err := releasesOf(part)
	if err != nil {
		return fmt.Errorf("check %s: %w", part, err)
	}
	var errs []error
	for _, r := range releases {
		if broken := r.facts.BrokenBy(now(r.facts)); len(broken) > 0 {
			errs = append(errs, fmt.Errorf("%s: %d of %d facts no longer hold:\n\t%s", r.file, len(broken), len(r.facts), strings.Join(broken, "\n\t")))
		} else {
			fmt.Printf("%s: all %d facts hold\n", r.file, len(r.facts))
		}
	}
	if part == "api" {
		errs = append(errs, checkAdditions(now, releases[len(releases)-1].facts))
	}
	return errors.Join(errs...)
}

// checkAdditions prints the names that the engine has gained since the newest release, and fails unless each is accepted.
func checkAdditions(now view, newest surface.Facts) error {
	file := filepath.Join(folder, "accepted.txt")
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	added := surface.NewInEngine(now(newest), newest)
	if wrong := surface.Undecided(added, string(text)); len(wrong) > 0 {
		return fmt.Errorf("%s does not match the new names of the engine; list each with a reason, or move it below internal/:\n\t%s",
			file, strings.Join(wrong, "\n\t"))
	}
	fmt.Printf("%s: all %d new names of the engine are accepted\n", file, len(added))
	for _, name := range added {
		fmt.Println("\t" + name)
	}
	return nil
}
