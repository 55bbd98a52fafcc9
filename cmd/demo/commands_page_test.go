package main_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/cmd/internal/storetool"
)

var updateCommands = flag.Bool("update", false, "write docs/commands.md from the help of the commands")

const (
	commandsPage = "../../docs/commands.md"
	regenerate   = "go test ./cmd/demo -run TestPageOfTheCommandsIsTheirHelp -update"
	commandsHead = "# Commands\n\n<!-- Do not edit. Written by: " + regenerate + " -->\n\n" +
		"This page is the help of two programs. [`sheaf`](#sheaf) works on the store of any program; [operations](operations.md#the-sheaf-command) says how to\n" +
		"install it, and lists its exit codes. [`demo`](#demo) counts flights; see [examples](examples.md#the-demo).\n"
)

// TestPageOfTheCommandsIsTheirHelp is in this package because the demo links both programs.
func TestPageOfTheCommandsIsTheirHelp(t *testing.T) {
	t.Parallel()
	sheafHelp := func(args ...string) string {
		var out strings.Builder
		if code := storetool.Program().Run(args, cli.Streams{Out: &out, Notes: &out}); code != 0 {
			t.Fatalf("sheaf %q: got exit code %d: %s", args, code, &out)
		}
		return out.String()
	}
	demoHelp := func(args ...string) string { return call(args...).want(t, 0).out }
	seen := map[string]string{}
	want := commandsHead + sectionOf(t, "sheaf", sheafHelp, seen) + sectionOf(t, "demo", demoHelp, seen)
	if *updateCommands {
		if err := os.WriteFile(commandsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(commandsPage); err != nil || string(got) != want {
		t.Errorf("docs/commands.md differs from the help (read error: %v); write it again with\n%s", err, regenerate)
	}
}

// sectionOf returns the help of a program and of each command that it lists. seen maps each help text to the first command that printed
// it, so that a forwarded command becomes a link.
func sectionOf(t *testing.T, program string, help func(args ...string) string, seen map[string]string) string {
	t.Helper()
	fenced := func(text string) string { return "```text\n" + strings.TrimSpace(text) + "\n```\n" }
	usage := help("help")
	commands := regexp.MustCompile(`(?m)^  `+program+` (\S+)`).FindAllStringSubmatch(usage, -1)
	if len(commands) == 0 {
		t.Fatalf("%s help lists no command:\n%s", program, usage)
	}
	text := "\n## " + program + "\n\n" + fenced(usage)
	for _, m := range commands {
		name, about := program+" "+m[1], help("help", m[1])
		text += "\n### " + name + "\n\n"
		if first, forwarded := seen[about]; forwarded {
			text += fmt.Sprintf("The same as [%#q](#%s).\n", first, strings.ReplaceAll(first, " ", "-"))
			continue
		}
		seen[about] = name
		text += fenced(about)
	}
	return text
}
