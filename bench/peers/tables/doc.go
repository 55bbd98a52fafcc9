// Package tables measures Sheaf with the setting state.memory, beside Pebble alone. It needs Linux, 40 GB in the temporary directory and a quarter of an
// hour, so it is no part of bench/report:
//
//	go -C bench/peers test ./tables -run '^$' -bench . -benchtime 3x -timeout 1h
//
// With -short, the states are a hundredth. bench/TABLES.md has the figures.
package tables
