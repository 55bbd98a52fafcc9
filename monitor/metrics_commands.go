package monitor

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/sheaf-go/sheaf/actors/api"
)

func (s scrape) commands() {
	for _, c := range s.Commands {
		l := label{"command", c.Name}
		s.counter("commands", "Commands that have ended, with any outcome.", l, c.Done+c.Refused+c.Faults+c.Abandoned)
		s.counter("commands_refused", "Commands that their method has refused.", l, c.Refused)
		s.counter("command_faults", "Commands that the server has failed.", l, c.Faults)
		s.counter("commands_abandoned", "Commands whose caller has stopped waiting.", l, c.Abandoned)
		if c.Replies > 0 { // a histogram is twenty series, and many commands never have a caller
			s.replyTimes(l, &c)
		}
	}
}

func (s scrape) replyTimes(l label, c *api.CommandStatus) {
	buckets := map[float64]uint64{}
	for _, b := range c.Times {
		buckets[b.Within.Seconds()] = b.Count
	}
	desc, values := l.describe("command_reply_seconds", "Time from a caller's question until its durable reply.")
	s.emit(prometheus.MustNewConstHistogram(desc, c.Replies, c.Seconds, buckets, values...))
}
