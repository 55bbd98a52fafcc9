package steer

import "fmt"

// Format is the format that a store needs for a pause or an order.
const Format = 6

// Every record repeats the steering, so it is bounded. A record above a bound is not written.
const (
	MaxPauses = 1024
	MaxOrders = 1024
	MaxBytes  = 4 << 20 // of all its texts
)

// IsZero reports whether there is no pause, order, resume, generation or mark.
func (s *Steering) IsZero() bool {
	return len(s.Pauses)+len(s.Orders)+len(s.Resumes)+len(s.Generations.Listed) == 0 && !s.Holds && !s.Waiters
}

// HasRoom reports whether another order fits, however long its key is.
func (s *Steering) HasRoom() bool {
	size := 0
	for _, o := range s.Orders {
		size += len(o.Key) + len(o.Failure)
	}
	return len(s.Orders) < MaxOrders && size < MaxBytes/2
}

// Check describes what is wrong with the steering of a record; empty if nothing is.
func (s *Steering) Check() string {
	if len(s.Pauses) > MaxPauses {
		return fmt.Sprintf("it has %d pauses, the bound is %d", len(s.Pauses), MaxPauses)
	}
	if len(s.Orders) > MaxOrders {
		return fmt.Sprintf("it has %d orders, the bound is %d", len(s.Orders), MaxOrders)
	}
	size := 0
	for i, p := range s.Pauses {
		if i > 0 && s.Pauses[i-1].Type >= p.Type {
			return fmt.Sprintf("its pauses are out of order at %.100q", p.Type)
		}
		size += len(p.Type) + len(p.Why)
	}
	for i, o := range s.Orders {
		if o.ID == "" || o.Item == "" {
			return fmt.Sprintf("order %d has no id, or names no item", i)
		}
		if o.Verb != "" && o.Verb != Abort && o.Verb != Accept {
			return fmt.Sprintf("order %d has the unknown verb %.100q", i, o.Verb)
		}
		size += len(o.ID) + len(o.Key) + len(o.Item) + len(o.Failure)
	}
	for i, r := range s.Resumes {
		if i > 0 && s.Resumes[i-1].Type >= r.Type {
			return fmt.Sprintf("its resumes are out of order at %.100q", r.Type)
		}
		size += len(r.Type)
	}
	if size > MaxBytes {
		return fmt.Sprintf("its pauses and orders have %d bytes, the bound is %d", size, MaxBytes)
	}
	return ""
}
