package pending

// Kind is what an item is to the rules of its entity. It is not stored, but follows from the fields
// From and Call. [Sort] is the coarser word that an operator sees.
type Kind uint8

// The kinds of items.
const (
	TimerItem    Kind = iota // a delayed command
	CallItem                 // a call whose outcome goes to its method Done
	ScheduleItem             // a command that recurs
	WaitingItem              // a command, a refusal or an outcome that waits in the line of its sender
	QueuedItem               // a command or a refusal behind a holder
	WaiterItem               // a command that waits for a state
	ReviewItem               // the one item that is due for these
	HolderItem               // the command that waits for its steps
	RequestItem              // a step that waits for another entity
	StepCallItem             // a step that waits for a call
	ResultItem               // a step that has ended, a sleep, or a remembered value
)

// KindOf returns the kind of the item with these fields.
func KindOf(from, call string, head []byte) Kind {
	switch {
	case from == "" && call == "":
		return TimerItem
	case from == "":
		return CallItem
	case from == InQueue:
		return QueuedItem
	case from == EndedStep:
		return ResultItem
	case from == Holder:
		return HolderItem
	case from == RunningStep && call == "":
		return RequestItem
	case from == RunningStep:
		return StepCallItem
	case from == Waiter:
		return WaiterItem
	case from == Review:
		return ReviewItem
	case IsSchedule(from, head):
		return ScheduleItem
	}
	return WaitingItem
}

// Kind returns that of the item.
func (x *Stored) Kind() Kind { return KindOf(x.From, x.Call, x.Head) }

// IsStep reports whether it is a step of the holder, running or not.
func (k Kind) IsStep() bool { return k >= RequestItem }

// IsRunningStep reports whether it is a step without an outcome.
func (k Kind) IsRunningStep() bool { return k == RequestItem || k == StepCallItem }
