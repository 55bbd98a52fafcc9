package pending

// This file says what an item is to a hold; see wait.go.

// InHold reports whether the item is a holder, a step, a draft, or queued. Its field From is then no sender.
func (x *Item) InHold() bool {
	return x.From == Holder || x.From == InQueue || x.From == Drafted || IsStep(x.From)
}

// Wait returns what is known of an item of a hold.
func (x *Item) Wait() Wait { return ParseWait(x.Head.Wait) }

// IsSleep reports whether the item is a step of Turn.Sleep.
func (x *Item) IsSleep() bool { return x.From == EndedStep && x.Name == SleepName }

// IsValue reports whether the item is a value of entity.Remember.
func (x *Item) IsValue() bool { return x.From == EndedStep && x.Name == ValueName }

// IsSkipped reports whether the item stands for steps that have failed without a start.
func (x *Item) IsSkipped() bool { return x.From == EndedStep && x.Name == SkippedName }
