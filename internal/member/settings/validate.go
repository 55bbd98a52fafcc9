package settings

import (
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// Validate reports all mistakes in the config.
func (c Config) Validate() error {
	all := []error{
		outOfRange(!layout.IsBudget(c.RecordsPerSecond), "RecordsPerSecond", c.RecordsPerSecond, layout.UseBudget),
		outOfRange(c.Epoch < 0 || (c.Epoch > 0 && c.Epoch < time.Millisecond), "Epoch", c.Epoch,
			"use 1ms or more, or leave it out"),
		outOfRange(c.SealTimeout < 0, "SealTimeout", c.SealTimeout, "use a positive time, or leave it out"),
		outOfRange(c.Retain < 0 || c.Retain == 1, "Retain", c.Retain, "use 2 or more, or leave it out"),
		outOfRange(c.PinEvery < 0 || c.PinEvery > 0 && c.PinEvery < time.Second, "PinEvery", c.PinEvery,
			"use 1s or more, or leave it out"),
		outOfRange(c.PinsKept < 0 || c.PinsKept > mostPinsKept, "PinsKept", c.PinsKept, "use 1 to 48, or leave it out"),
		outOfRange(c.Names < 0, "Names", c.Names, "use a positive number, or leave it out"),
		outOfRange(c.Backlog < 0, "Backlog", c.Backlog, "use a positive number, or leave it out"),
		outOfRange(c.BacklogBytes < 0, "BacklogBytes", c.BacklogBytes, "use a positive number, or leave it out"),
		outOfRange(c.SendBytes < 0, "SendBytes", c.SendBytes, "use a positive number, or leave it out"),
		c.checkKept("History", c.History, c.History),
		c.checkKept("PinEvery", c.PinEvery, c.PinnedFor()),
	}
	if err := c.State.Validate(); err != nil {
		return errors.Join(append(all, err)...)
	}
	return errors.Join(append(all, checkMembers(c))...)
}

// outOfRange returns the error of a field, if that is bad.
func outOfRange[T int | int64 | float64 | time.Duration](bad bool, key string, value T, remedy string) error {
	if !bad {
		return nil
	}
	return &backend.ConfigError{Key: key, Value: fmt.Sprint(value), Problem: "out of range", Remedy: remedy}
}

// checkKept returns an error if a field keeps old epochs for longer than erasing allows.
func (c Config) checkKept(key string, value, keeps time.Duration) error {
	period := c.State.EraseAfter
	if period <= 0 || keeps <= period/3 {
		return nil
	}
	return &backend.ConfigError{
		Key: key, Value: value.String(),
		Problem: fmt.Sprintf("keeps deleted data for %v, over a third of state.erase_after (%v)", keeps, period),
		Remedy:  "keep less, or raise state.erase_after",
	}
}
