package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/sheaf-go/sheaf/internal/testkit/overlay"
)

const bedPackage = "github.com/sheaf-go/sheaf/systemtest/bed"

// buildBed builds the tests of the bed on the edited runtime, in a folder. The user's overlay, if
// there is one, applies too.
func buildBed(ctx context.Context, folder, userOverlay string) (bed, error) {
	// Write the overlay.
	goroot, err := installedGo(ctx)
	if err != nil {
		return bed{}, err
	}
	edited, err := editGo(goroot)
	if err != nil {
		return bed{}, fmt.Errorf("edit the runtime in %s:\n%w", goroot, err)
	}
	other, err := overlay.Read(userOverlay)
	if err != nil {
		return bed{}, fmt.Errorf("read the overlay %s: %w", userOverlay, err)
	}
	name, err := edited.Write(folder, other)
	if err != nil {
		return bed{}, fmt.Errorf("write the edited runtime: %w", err)
	}

	// Stack traces get into messages. With -trimpath they are the same in each clone.
	b := bed{program: filepath.Join(folder, "bed.exe")}
	_, err = goCommand(ctx,
		"test", "-c", "-vet=off", "-trimpath", "-tags=slow", "-overlay", name, "-o", b.program, bedPackage)
	return b, err
}

// installedGo returns the folder of the Go in use, if an overlay may change its files.
func installedGo(ctx context.Context) (string, error) {
	goroot, err := goCommand(ctx, "env", "GOROOT")
	if err != nil {
		return "", err
	}
	modules, err := goCommand(ctx, "env", "GOMODCACHE")
	if err != nil {
		return "", err
	}
	if strings.HasPrefix(goroot, modules+string(filepath.Separator)) {
		return "", fmt.Errorf("the go command has downloaded %s, and allows no overlay for it: "+
			"install that version of Go", goroot)
	}
	return goroot, nil
}

// goCommand runs the go command, and returns its standard output.
func goCommand(ctx context.Context, args ...string) (string, error) {
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s%s", args[0], err, out, &complaints)
	}
	return strings.TrimSpace(string(out)), nil
}
