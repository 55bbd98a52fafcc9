// Package attempts tests what ends or accompanies the attempts of a call: deadlines and races of steps,
// reports, and calls that all kinds share.
package attempts
