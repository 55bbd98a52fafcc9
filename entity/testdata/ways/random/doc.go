// Package random gets its test from TestCommandArrivesTheSameByEveryWay, through an overlay.
package random
