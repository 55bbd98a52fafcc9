//go:build level8

package main

// kinds are those of the program as it was written for v0.6.0.
type kinds struct {
	Account *Account
	Till    *Till
	Trip    *Trip
	Clock   *Clock
	Tour    *Tour
	Leg     *Leg
	Job     *Job
	Depot   *Depot
	Nap     *Nap
}
