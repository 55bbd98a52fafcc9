package protocol

// These let mutations of the simulator remove rules that no input of the dealer reaches.

// ForgetSealed makes a stream take any cut of the next record for one that has not fallen.
func (s *Stream) ForgetSealed() { s.sealed = 0 }

// ForgetRedoing lets the dealer name a cut while the stream reads its events again after a repair.
func (s *Stream) ForgetRedoing() { s.redoing = false }
