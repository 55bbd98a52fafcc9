// Package histories checks with porcupine that entity.Ask, Get and Await are linearizable, on real
// processes that are killed, suspended and cut off from each other.
package histories
