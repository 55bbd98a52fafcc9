package steer

import (
	"slices"
	"strings"
)

// Pause pauses one type, or each with AllTypes. A pause of all ends the exceptions from an earlier one.
func (s *Steering) Pause(p Pause) {
	if p.Type == AllTypes {
		s.drop(func(old Pause) bool { return old.Why == "" })
	}
	s.set(p)
}

// Resume ends the pause of one type, or all pauses with AllTypes. It records no time: an operator's
// resume is agenda.Resume.
func (s *Steering) Resume(callType string) {
	switch {
	case callType == AllTypes:
		s.Pauses = nil
	case s.Paused(AllTypes) != "":
		s.set(Pause{Type: callType})
	default:
		s.drop(func(old Pause) bool { return old.Type == callType })
	}
}

func (s *Steering) set(p Pause) {
	s.drop(func(old Pause) bool { return old.Type == p.Type })
	s.Pauses = append(s.Pauses, p)
	slices.SortFunc(s.Pauses, func(a, b Pause) int { return strings.Compare(a.Type, b.Type) })
}

// drop replaces the pauses by a copy without some.
func (s *Steering) drop(which func(Pause) bool) {
	s.Pauses = slices.DeleteFunc(slices.Clone(s.Pauses), which)
}
