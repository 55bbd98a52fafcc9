package sheaftest

// Option changes a setting of a check.
type Option func(*options)

type options struct {
	seed   uint64
	runs   int
	events int
	size   int
}

func optionsOf(given []Option, standard options) options {
	for _, set := range given {
		set(&standard)
	}
	return standard
}

// Seed sets the first seed; default 1. A failing check prints the seed that repeats the failure at once.
func Seed(n uint64) Option { return func(o *options) { o.seed = n } }

// Runs sets the number of runs of a check, each with the next seed; default 100 for [Laws], 10 for [Simulate].
// For [EachFault] it is the most runs with a fault; default 100.
func Runs(n int) Option { return func(o *options) { o.runs = n } }

// Events sets the largest number of events that [Laws] draws in a run; default 60.
func Events(n int) Option { return func(o *options) { o.events = n } }

// Members makes [Simulate] run a cluster of n members instead of one instance.
func Members(n int) Option { return func(o *options) { o.size = n } }
