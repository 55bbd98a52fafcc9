package notes

// Sum is what the notes of a restored vnode hold besides states.
type Sum struct {
	First     bool // no earlier activation has a capture that may still be sealed
	Notes     int
	Producers map[string]Position
	Sources   map[string]uint64
	Times     map[string]int64
	Messages  []byte
	Earliest  int64
}

// Repairs says what an operator has changed since some notes were written. Each repair is named by the version of the assignment that it began.
type Repairs struct {
	Newest    uint64
	Forgotten map[string]uint64 // sources, since the last seal
}

// Forgot reports whether a source of a note was given up. Its events stay in the states, but its name may stand for another log by now.
func (r Repairs) Forgot(n *Note, source string) bool { return n.Version < r.Forgotten[source] }

// Add takes the next note that fits a sealed slice. It leaves out the messages that were sealed with the slice.
func (s *Sum) Add(n *Note, tip Slice, r Repairs) {
	if s.Notes++; s.Notes == 1 {
		s.Producers, s.Sources, s.Times = map[string]Position{}, map[string]uint64{}, map[string]int64{}
	}
	for _, p := range n.Producers {
		s.Producers[p.Name] = p
	}
	for _, p := range n.Sources {
		if !r.Forgot(n, p.Name) {
			s.Sources[p.Name] = p.At
		}
	}
	for i := 0; i < len(n.Times) && n.Version >= r.Newest; i++ { // they would undo a repair of the time
		s.Times[n.Times[i].Name] = n.Times[i].At
	}
	for _, run := range n.Messages {
		if n.sealed(run, tip) {
			continue
		}
		if s.Messages = append(s.Messages, run.Bytes...); run.Earliest != 0 && (s.Earliest == 0 || run.Earliest < s.Earliest) {
			s.Earliest = run.Earliest
		}
	}
}

func (n *Note) sealed(run Run, tip Slice) bool {
	return run.Captured != (Attempt{}) && tip.Life == n.Captured.Life && !run.Captured.after(tip.Attempt)
}
