// Package presences tests the rules of presences one by one, in virtual time (I36). Package bed draws them with faults.
package presences
