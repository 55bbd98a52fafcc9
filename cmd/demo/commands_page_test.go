package main_test

import (
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/cmd/internal/storetool"
)

var updateCommands = flag.Bool("update", false, "write the two pages of commands from their help")

const (
	regenerate = "go test ./cmd/demo -run TestPageOfTheCommandsIsTheirHelp -update"
	generated  = "<!-- Do not edit. Written by: " + regenerate + " -->\n\n"
	sheafHead  = "# Commands\n\n" + generated +
		"This is the help of `sheaf`. [Troubleshooting](../operate/troubleshooting.md#the-sheaf-command) says how to\n" +
		"install it, and the [glossary](glossary.md) has its terms.\n" +
		"\nMany commands share these flags, which this page explains only here:\n\n" +
		"```text\n" + sharedFlags + "```\n"
	demoHead = "# The demo\n\n" + generated +
		"This is the help of the [demo](../../docs/start/examples.md#the-demo), which counts flights.\n"

	sharedFlags = `  --config file
        TOML file that says where the store is
  --dry-run
        say what would happen, and change nothing
  --epoch N
        a retained or pinned epoch N
  --json
        print the result as JSON
  --pin name
        the epoch of the savepoint (pin) with this name
  --state directory
        directory or URL of the store; overrides --config
  --time time
        the newest kept epoch at or before this time: 2026-03-01T12:00:00Z, or 90m for 90 minutes ago
`
)

// TestPageOfTheCommandsIsTheirHelp is in this package because its tests link both programs.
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
	wantPage(t, "../../docs/reference/commands.md", sheafHead+sectionOf(t, "sheaf", sheafHelp))
	wantPage(t, "README.md", demoHead+sectionOf(t, "demo", demoHelp))
}

func wantPage(t *testing.T, file, want string) {
	t.Helper()
	if *updateCommands {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s differs from the help (read error: %v); write it again with\n%s", file, err, regenerate)
	}
}

// sectionOf returns the help of a program and of each command that it lists.
func sectionOf(t *testing.T, program string, help func(args ...string) string) string {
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
		if program == "sheaf" {
			about = abridged(about)
		}
		text += fenced(about)
	}
	return text
}

// abridged returns the help of a command with only the names of the flags that sheafHead explains. It leaves
// out a line of usage that only repeats the heading.
func abridged(help string) string {
	help = regexp.MustCompile(`^usage: sheaf \S+ \[flags\]\n`).ReplaceAllString(help, "")
	var names []string
	for _, shared := range regexp.MustCompile(`.*\n.*\n`).FindAllString(sharedFlags, -1) {
		if before, after, found := strings.Cut(help, shared); found {
			help = before + after
			names = append(names, strings.Fields(shared)[0])
		}
	}
	if len(names) == 0 {
		return help
	}
	return strings.TrimSpace(help) + "\n\nShared flags: " + strings.Join(names, ", ")
}
