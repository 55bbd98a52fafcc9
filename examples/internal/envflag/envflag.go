// Package envflag lets a flag stand for a variable of package service, which suits a trial in a terminal.
package envflag

import (
	"flag"
	"os"
)

// Define defines a flag that sets a variable of the environment.
func Define(name, variable, usage string) {
	flag.Func(name, usage+", as "+variable+" says", func(value string) error { return os.Setenv(variable, value) })
}
