//go:build level7

package main

// kinds are those of the program as it was written for v0.5.0.
type kinds struct {
	Account *Account
	Till    *Till
	Trip    *Trip
	Clock   *Clock
	Tour    *Tour
	Leg     *Leg
}
