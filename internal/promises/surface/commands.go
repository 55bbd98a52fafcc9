package surface

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
)

// Commands builds programs of the folder cmd, and lists the commands and flags that their help shows. The programs print
// their help from the tables that they parse by.
func Commands(ctx context.Context, programs ...string) (_ Facts, err error) {
	dir, err := os.MkdirTemp("", "sheaf-promises-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	facts := Facts{}
	for _, program := range programs {
		if err := Build(ctx, dir, program); err != nil {
			return nil, err
		}
		if err := facts.addCommands(ctx, dir, program); err != nil {
			return nil, err
		}
	}
	return facts, nil
}

// Build compiles a program of the folder cmd into dir.
func Build(ctx context.Context, dir, program string) error {
	_, err := output(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", dir, "./cmd/"+program)
	return err
}

func (f Facts) addCommands(ctx context.Context, dir, program string) error {
	path := filepath.Join(dir, program)
	usage, err := output(ctx, path, "help")
	if err != nil {
		return err
	}
	commands := regexp.MustCompile(`(?m)^  `+program+` (\S+)`).FindAllStringSubmatch(usage, -1)
	if len(commands) == 0 { // the program has only flags
		f.addCommand(program, usage)
	}
	for _, match := range commands {
		help, err := output(ctx, path, match[1], "-h")
		if err != nil {
			return err
		}
		f.addCommand(program+" "+match[1], help)
	}
	return nil
}

func (f Facts) addCommand(command, help string) {
	f["command "+command] = ""
	for _, match := range regexp.MustCompile(`(?m)^  (--\S+)(.*)\n.*?(?: \(default (.*)\))?$`).FindAllStringSubmatch(help, -1) {
		flag, argument, value := command+" "+match[1], match[2], match[3]
		f["flag "+flag] = "switch"
		if argument != "" {
			f["flag "+flag] = "takes a value"
		}
		if plain, err := strconv.Unquote(value); err == nil { // the help quotes several words
			value = plain
		}
		f["default "+flag] = cmp.Or(value, "zero")
	}
}
