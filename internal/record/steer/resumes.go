package steer

import "slices"

// ResumeFormat is the format that a store needs to keep the times of resumes.
const ResumeFormat = 7

// Resume says when the calls of a type could last be made again. Deadlines count anew from there.
type Resume struct {
	Type string // or AllTypes, for each type that is not listed
	At   int64  // in milliseconds since 1970; 0 for never
}

// ResumedAt returns when the last pause of a type has ended, or the store has gone back to an older
// epoch, in milliseconds since 1970; 0 if never.
func (s *Steering) ResumedAt(callType string) (at int64) {
	for _, r := range s.Resumes {
		switch r.Type {
		case callType:
			return r.At
		case AllTypes:
			at = r.At
		}
	}
	return at
}

// ResumeAt is [Steering.Resume], and records a time for exactly those types whose pauses end.
func (s *Steering) ResumeAt(callType string, now int64) {
	before := *s
	s.Resume(callType)

	names := []string{AllTypes, callType}
	for _, p := range before.Pauses {
		names = append(names, p.Type)
	}
	for _, r := range before.Resumes {
		names = append(names, r.Type)
	}
	slices.Sort(names)

	// AllTypes is first, so only the types that differ from it are listed.
	s.Resumes = nil
	for _, name := range slices.Compact(names) {
		at := before.ResumedAt(name)
		if before.Paused(name) != "" && s.Paused(name) == "" {
			at = now
		}
		if at != s.ResumedAt(name) {
			s.Resumes = append(s.Resumes, Resume{name, at})
		}
	}
}

// MoveResumes gives the resumes of one time another.
func (s *Steering) MoveResumes(from, to int64) {
	s.Resumes = slices.Clone(s.Resumes)
	for i := range s.Resumes {
		if s.Resumes[i].At == from {
			s.Resumes[i].At = to
		}
	}
}
