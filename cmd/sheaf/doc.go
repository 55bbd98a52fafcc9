// Sheaf inspects, checks and tidies the state that a program keeps with Sheaf. It works on the state of any program, and the
// program may run meanwhile; only adopt needs the state for itself.
//
//	sheaf inspect       print the newest record of a state
//	sheaf verify        check that everything that a state retains is whole
//	sheaf export        print all keys of an epoch, each with its state, as JSON lines
//	sheaf pin, unpin    keep an epoch under a name, or drop the name; inspect lists the pins
//	sheaf drop-output   drop an output of which the store keeps messages; inspect lists the outputs
//	sheaf skip-output   keep a message or an epoch from the sink of an output
//	sheaf resend-output have retained messages of an output sent again
//	sheaf adopt         make a copy of a state a state of its own
//	sheaf gc            delete unreachable objects; with --dry-run, only count them
//
// The flag --state names the directory or URL of the state, or --config the configuration file of its program. URLs of cloud
// stores need a build with -tags cloud. Each command prints its flags with -h. The exit code is 0 for success, 1 for a failure,
// and 2 for a wrong command line.
package main
