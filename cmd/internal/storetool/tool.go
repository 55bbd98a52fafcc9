// Package storetool has the commands of cmd/sheaf. They work on the store of any program.
package storetool

import "github.com/sheaf-go/sheaf/cmd/internal/cli"

// Program returns the program sheaf.
func Program() cli.Program {
	return cli.Program{
		Name: "sheaf",
		About: "This command shows, backs up and repairs the store of any program that uses Sheaf.\n" +
			"The program may run meanwhile, except for restore, rollback, rescale,\n" +
			"import, upgrade, adopt and drop-journal.",
		Commands: []cli.Command{
			{Name: "status", Short: "show a running cluster, by the URL of its dashboard", Run: status},
			{Name: "why", Short: "say what is stuck, or what one entity waits for", Run: why},
			{Name: "inspect", Short: "show the newest commit record of a store", Run: inspect},
			{Name: "verify", Short: "check that everything that a store retains is whole", Run: verify},
			{Name: "probe", Short: "test and time a bucket or a directory before you trust it", Run: probePlace},
			{Name: "export", Short: "print all keys of a checkpoint as JSON lines", Run: export},
			{Name: "get", Short: "print the state of one key", Run: get},
			{Name: "sql", Short: "run a query on a store, or on a running program", Run: runSQL},
			{Name: "diff", Short: "print the keys and fields that differ between two checkpoints or stores", Run: diff},
			{Name: "pending", Short: "list waiting work, dead letters, calls and timers", Run: showPending},
			{Name: "pause-calls", Short: "pause the calls of entities, of one type or of all", Run: pauseCalls},
			{Name: "resume-calls", Short: "end a pause of calls", Run: resumeCalls},
			{Name: "fail-pending", Short: "end a call, a timer or a waiting command with an error", Run: failPending},
			{Name: "drop-pending", Short: "remove waiting work, dead letters, a call or a timer", Run: dropPending},
			{Name: "abort-pending", Short: "fail all further steps of a command that waits", Run: abortPending},
			{Name: "accept-pending", Short: "continue a stuck command although a step differs", Run: acceptPending},
			{Name: "backup", Short: "copy a checkpoint to a backup directory or URL", Run: backup},
			{Name: "backups", Short: "list the backups in a directory or URL", Run: backups},
			{Name: "restore", Short: "make a store from a backup", Run: restore},
			{Name: "heal", Short: "replace damaged objects of a store by their copies in backups", Run: heal},
			{Name: "fork", Short: "copy a store, to try other code on it", Run: fork},
			{Name: "rollback", Short: "roll back to a savepoint, an epoch or a time", Run: rollback},
			{Name: "rescale", Short: "change the number of vnodes", Run: rescale},
			{Name: "import", Short: "make a store from a raw export", Run: importRaw},
			{Name: "upgrade", Short: "convert a store of format 1", Run: upgrade},
			{Name: "pin", Short: "keep a checkpoint as a savepoint", Run: pin},
			{Name: "unpin", Short: "drop a savepoint", Run: unpin},
			{Name: "drop-output", Short: "drop an output, with the messages that wait for its sink", Run: dropOutput},
			{Name: "skip-output", Short: "skip one message of an output, or those of a checkpoint", Run: skipOutput},
			{Name: "resend-output", Short: "send the retained messages of an output again", Run: resendOutput},
			{Name: "send", Short: "give dead letters or other events to a running program", Run: send},
			{Name: "skip-event", Short: "send an event of a source to the dead letters", Run: skipEvent},
			{Name: "forget-source", Short: "remove a source that nobody reads any more", Run: forgetSource},
			{Name: "reopen-source", Short: "undo the end of a source", Run: reopenSource},
			{Name: "set-time-back", Short: "set the watermark back", Run: setTimeBack},
			{Name: "drop-journal", Short: "give up the write-ahead log and its uncommitted writes", Run: dropJournal},
			{Name: "adopt", Short: "turn a copy of a store into an independent store", Run: adopt},
			{Name: "erase", Short: "remove deleted data from all files of a store", Run: eraseNow},
			{Name: "gc", Short: "delete the objects that a store no longer needs", Run: gc},
			{Name: "version", Short: "print the release and its formats", Run: version},
		},
	}
}
