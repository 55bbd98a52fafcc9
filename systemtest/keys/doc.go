// Package keys has no code, only tests of the time of idempotency keys, and of the names that requests with such
// a key give their work (I16). They run real instances in virtual time, through outages and restores.
package keys
