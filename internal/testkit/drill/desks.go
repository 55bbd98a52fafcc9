package drill

// Event i of the log does more, if i is a multiple of one of these.
const (
	ShelveEvery = 20  // adds i to the collections of a shelf
	FileEvery   = 25  // queues i at each desk
	ParcelEvery = 200 // begins a command that is postponed
)

// The collections.
const (
	Shelves = 3
	Bins    = 40 // the keys of a shelf's map
)

// ShelfOf returns the number of the shelf that gets an event.
func ShelfOf(event int64) int { return int(event / ShelveEvery % Shelves) }

// BinOf returns the key of the row to which the event is added there.
func BinOf(event int64) int64 { return event / ShelveEvery % Bins }

// Shelf is what a member has read of the collections of an entity.
type Shelf struct {
	Log  []Shelved
	Bins map[int64]int64 // the sums of the events
}

// Shelved is a row of a shelf's log.
type Shelved struct {
	Seq, Event int64
	By         Release
}

// The ids of the entities with long queues.
const (
	// LastingDesk is held until the log has an end, so both releases add to the pages of one queue.
	LastingDesk = "lasting"
	// BusyDesk is held for most of the time, and works its queue off in between.
	BusyDesk = "busy"
)

// Desk is what has left the queue of a desk.
type Desk struct {
	Count, Sum int64
	Disorder   int64 // commands that did not follow the one which was sent before
}

// Parcel is what the drill needs to know of a command whose second part is postponed.
type Parcel struct {
	Log              string
	BegunBy, EndedBy Release
}

// Arrives reports whether the parcel of an event gets its signal. Otherwise its wait times out.
func Arrives(event int64) bool { return event/ParcelEvery%2 == 0 }
