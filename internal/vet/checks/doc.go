// Package checks has the checks of package vet, one in each file that is named check_*.go.
//
//	source ─▶ parts ─▶ effects ─▶ checks ─▶ a report, unless a comment silences it
//
// A check reports only what it can see, and stays silent in doubt: a report fails a user's test. One
// that is wrong in more than one report of ten is dropped. Its message says what would go wrong, and
// shows the right form.
//
// To add a check, write its file, list it in all, put a program with "// want" comments into the
// folder of its name in testdata, and give it a row in docs/reference/checks.md. Programs name checks
// in their comments, so to rename or delete one is an upgrade step.
package checks
