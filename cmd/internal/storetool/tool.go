// Package storetool has the commands of cmd/sheaf. They work on the store of any program, also while the program runs.
package storetool

import "github.com/sheaf-go/sheaf/cmd/internal/cli"

// Program returns the program sheaf.
func Program() cli.Program {
	return cli.Program{
		Name:  "sheaf",
		About: "Sheaf inspects, checks and tidies the state that a program keeps with Sheaf. The program may run meanwhile.",
		Commands: []cli.Command{
			{Name: "inspect", Short: "show what the newest record of a state says", Run: inspect},
			{Name: "verify", Short: "check that everything that a state retains is whole", Run: verify},
			{Name: "export", Short: "print all keys of an epoch as JSON lines", Run: export},
			{Name: "pin", Short: "keep an epoch of a state under a name", Run: pin},
			{Name: "unpin", Short: "drop a pin", Run: unpin},
			{Name: "drop-output", Short: "drop an output, with the messages that wait for its sink", Run: dropOutput},
			{Name: "skip-output", Short: "keep a message or an epoch from the sink of an output", Run: skipOutput},
			{Name: "resend-output", Short: "have retained messages of an output sent again", Run: resendOutput},
			{Name: "skip-event", Short: "send an event of a source to the dead letters", Run: skipEvent},
			{Name: "forget-source", Short: "remove a source that nobody reads any more", Run: forgetSource},
			{Name: "reopen-source", Short: "take back the end of a source", Run: reopenSource},
			{Name: "set-time-back", Short: "set the time of the app back", Run: setTimeBack},
			{Name: "adopt", Short: "make a copy of a state a state of its own", Run: adopt},
			{Name: "gc", Short: "delete what nothing in a state reaches any more", Run: gc},
		},
	}
}
