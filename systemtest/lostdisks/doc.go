// Package lostdisks kills a process, takes its disk away, and lets it restore its continuous backup from a real server.
package lostdisks
