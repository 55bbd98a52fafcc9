package cluster

import "time"

// Times after which the checks of a store count.
const (
	verdictAfter = 2 * time.Second  // checks must agree for so long: a single one says little
	outageEcho   = 10 * time.Second // time that another member may need to notice that a store is back for all
	checkQuick   = 3 * time.Second  // a slower check does not show that the store is well
)

// storeHealth judges the checks that this instance makes of its store. It is a pure state machine.
type storeHealth struct {
	fault    error     // why this instance cannot use the store; nil if it can
	turning  time.Time // begin of the first check in a row that contradicts fault; zero if the last one agreed
	troubled time.Time // end of the last check that failed or was slow
	passed   time.Time // begin of the last check that did neither
}

// checked takes the outcome of a check.
func (h *storeHealth) checked(began, ended time.Time, err error) {
	if err != nil || ended.Sub(began) > checkQuick {
		h.troubled = ended
	} else {
		h.passed = began
	}
	if h.turning.IsZero() {
		h.turning = began
	}
	if agrees := (err == nil) == (h.fault == nil); agrees || ended.Sub(h.turning) >= verdictAfter {
		h.fault, h.turning = err, time.Time{}
	}
}

// blames reports whether the fault lies with another instance that has been unable to use the store since a time. It does not
// if the store is down for all, or has just come back.
func (h *storeHealth) blames(since time.Time) bool {
	return h.passed.Sub(since) >= verdictAfter && h.passed.Sub(h.troubled) >= outageEcho
}
