package protocol_test

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/protocol"
)

// turn is the duration of a step.
const turn = 12 * time.Millisecond

// dials are the parameters that differ from seed to seed. The first seven are probabilities.
type dials struct {
	loss    float64 // a message is lost
	repeat  float64 // a message arrives twice
	putLoss float64 // a request to the store, or its answer, is lost
	sleep   float64 // a request takes long
	chaos   float64 // a fault happens in a step
	mends   float64 // a partition ends in a step
	pushes  float64 // a plain producer sends an event in a turn

	capacity  int
	instances int
	clients   bool // plain producers also run in processes of their own
	origins   []simOrigin
	reads     int  // most events that a source reads in a turn
	window    int  // number of oldest calls from which the next one is drawn
	scatter   bool // an attempt's captures go into two segments
	chain     int  // number of slices in a chain from which on the next capture is a base
}

// populate draws the members, and the vnodes and sources of each.
func (w *world) populate() {
	w.placement = protocol.Placement{Settle: time.Duration(w.r.IntN(40)) * turn, Patience: time.Duration(1+w.r.IntN(100)) * turn}
	w.choosy = w.chance(.3)
	elastic := w.chance(.5) && w.journal == nil
	if elastic {
		w.placement.ByZone = w.chance(.3)
		w.instances += w.r.IntN(2)
	}
	for i := range w.instances {
		w.members = append(w.members, fmt.Sprintf("n%d", i))
	}
	if !elastic {
		w.placement.Static = w.members
		w.floats = w.chance(simFloats)
	}
	w.home = w.members[w.r.IntN(w.instances)]
	w.omits = w.r.IntN(w.instances)
	if w.clustered() && w.chance(.5) {
		w.omits = -1
	}
	for range w.capacity {
		w.layout = append(w.layout, w.r.IntN(w.instances))
	}
	for range w.origins {
		w.deal = append(w.deal, w.members[w.r.IntN(w.instances)])
	}
}

func (w *world) draw() dials {
	pick := func(x ...float64) float64 { return x[w.r.IntN(len(x))] }
	length := func() uint64 {
		if w.chance(.03) {
			return w.r.Uint64N(3)
		}
		return 20 + w.r.Uint64N(200)
	}
	d := dials{
		loss: pick(0, .02, .05, .1), repeat: pick(0, .03, .1), putLoss: pick(0, .05, .2), sleep: pick(0, .02, .05),
		chaos: pick(.002, .005, .01, .015), mends: pick(.005, .015, .04), capacity: 4, instances: int(pick(1, 2, 2, 3)), clients: w.chance(.3), pushes: pick(.05, .2, .4), reads: 1 + w.r.IntN(8), window: 2 + w.r.IntN(30), scatter: w.chance(.3),
		origins: []simOrigin{{name: "s0", length: length()}, {name: "s1", length: length()}},
		chain:   3 + w.r.IntN(4),
	}
	if w.chance(.4) {
		d.origins = append(d.origins, simOrigin{name: "r0", length: length() / 2, pushes: true})
	}
	return d
}

const simFloats = .5
