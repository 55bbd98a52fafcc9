package drill

import "time"

// JobEvery says which events of the log begin a command with steps, and a saga that sleeps.
const JobEvery = 400

// Job is what the drill needs to know of a command with steps, and of the one that queues behind it.
type Job struct {
	Log              string
	BegunBy, EndedBy Release
}

// PollOf names a call that the job of an event makes as a step.
func PollOf(event int64, name string) string { return TripOf(event) + "/" + name }

// LastingPoll names the call that fails until the log has an end. So the first job stays in
// mid-step throughout the drill, and so does the entity that it asks.
func LastingPoll() string { return PollOf(JobEvery, "ship") }

// NapTime is how long a saga sleeps: so long that the upgrade meets many that do.
const NapTime = 6 * time.Second

// Nap is what the drill needs to know of a saga that sleeps.
type Nap struct {
	Statuses         string // its own, and those of its steps
	Began            time.Time
	Slept            time.Duration
	BegunBy, EndedBy Release
}
