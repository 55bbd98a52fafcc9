//go:build slow

package main_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

func TestNamesArePrintedAsText(t *testing.T) {
	t.Parallel()
	const name = "a\nforged\t\x1b[2J\u009b\u202e"
	app := counter[string]()
	app.Name = name
	app.Outputs = []sheaf.Outlet{sheaf.NewOutput[string](name).To(sheaf.SinkFunc[string](func(context.Context, sheaf.Messages[string]) error { return nil }))}
	state := makeState(t, app, name)
	for _, args := range [][]string{
		{"inspect"},
		{"inspect", "--json"},
		{"inspect", "--" + name},
		{"export"},
		{"verify", "--config", name},
		{"pin", "--name", name},
		{"adopt", "--cluster", name},
		{"drop-output", "--name", "another"},
		{"drop-output", "--name", name},
	} {
		got := call(t, append(args, "--state", state)...)
		if all := got.out + got.notes; !strings.Contains(all, "forged") || strings.Contains(all, "\nforged") || strings.ContainsAny(all, "\t\x1b\u009b\u202e") {
			t.Errorf("sheaf %q: got %q, want the name with escapes", args, all)
		}
	}
}

func TestExportKeepsBytesThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	app := sheaf.App[string, string, parts]{
		Name: "parts", KeyOf: func(k string) string { return k },
		Update: func(_ *sheaf.Turn, p *parts, _ string) error {
			p.Routes = map[struct{ From, To string }]uint8{{"K\xf6ln", ""}: 1, {"K\xe4ln", ""}: 2}
			return nil
		},
	}
	got := exportOf(t, makeState(t, app, "\xfe", "\xff"))
	for _, want := range []string{"\"key\":\"\ufffdfe\"", "\"key\":\"\ufffdff\"", "K\ufffdf6ln", "K\ufffde4ln"} {
		if !strings.Contains(got, want) {
			t.Errorf("export: got %s, want %s in it", got, want)
		}
	}
}

func TestExportShowsWakeupsOfAnyYear(t *testing.T) {
	t.Parallel()
	app := counter[string]()
	app.Update = func(t *sheaf.Turn, _ *int64, _ string) error {
		t.WakeAt(time.Date(12000, 1, 2, 0, 0, 0, 0, time.UTC))
		return nil
	}
	app.Wake = func(*sheaf.Turn, string, *int64) error { return nil }
	if got, want := exportOf(t, makeState(t, app, "ann")), `"wakes":"12000-01-02T00:00:00Z"`; !strings.Contains(got, want) {
		t.Errorf("export: got %s, want %s", got, want)
	}
}
