package bridge

import (
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/actors/bridge/internal/demand"
)

// The other end of a bridge is a program of its own, and no hello tells its release. So this file knows an
// older one by the fields that its frames lack, and either serves it exactly or refuses it.
//
// Other fields need no code. A failure of v0.3.0 is never Void, and so may count. A relay of v0.4.0 refuses
// every Probe. A client of v0.6.0 names no Within, like one without a deadline.

// checkProducer refuses a producer of release v0.5.0. That repeats its newest number in every poll, also if
// it has not read its log since, so timers would fire before the messages that precede them.
func checkProducer(poll supplying) error {
	if poll.System != "" {
		return nil
	}
	return fmt.Errorf("actor %.200q runs release v0.5.0 of Sheaf, and gets no demand: upgrade its program",
		poll.Producer)
}

var errOldInlet = errors.New("the inlet runs release v0.5.0 of Sheaf, and gets no message: upgrade its program")

// checkInlet refuses an inlet of release v0.5.0. That would neither end nor check the producer's log.
func checkInlet(reply *demanding) error {
	if !reply.KnowsLogs {
		return errOldInlet
	}
	return nil
}

// answeredBy returns the demand that the newest number of a poll answers. A producer of release v0.6.0 does
// not name it. Of several ranges the first is assumed, since its answer proves the least.
func (s *supplier) answeredBy(poll supplying) demand.Range {
	switch {
	case poll.Answers != nil:
		return *poll.Answers
	case poll.Late:
		return s.demandBefore
	}
	return s.lastDemand
}
