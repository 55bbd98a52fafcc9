package pending

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// SchedulePrefix and its name are the sender of a schedule. So it waits for no other item, and none for it.
const SchedulePrefix = "schedule "

// Spec has the fields of entity.Schedule that say when it is due.
type Spec struct {
	Cron  string
	Every time.Duration
	Zone  string
}

func (s Spec) String() string {
	if s.Cron == "" {
		return "every " + s.Every.String()
	}
	return strings.TrimSpace(s.Cron + " " + s.Zone)
}

// Recurrence is the [Head].Repeat of a schedule. That of a call is the sender of the schedule whose
// run has made it.
//
// Its bytes are Cron and Zone, each after its length, and then Every and the fields below as varints.
// A Handover follows in the same way, and then Had and Since, up to the last that is not zero. A later
// release may add fields at the end.
type Recurrence struct {
	Spec
	CatchUp int64
	Overlap int64

	Due     int64 // the earliest time that has neither run nor been skipped, in milliseconds since 1970
	Planned int64 // when Due was set
	Missed  int64 // times that were skipped since the last run
	Skipped int64 // times that were skipped in all

	Handover Handover // zero unless Due is a time of an earlier Spec
	Had      int64    // a date on which an earlier Spec has run, if the next would not know that

	// Since is the time up to which a daily Spec has neither made nor owed a run; 0 once it has run.
	Since int64
}

// Handover has the overdue times that a schedule has taken over from its former [Spec].
type Handover struct {
	Spec
	Until int64 // the times of that spec count up to this one
	Then  int64 // the first time of the present spec

	// Missed counts the times of specs that have come and gone during the handover. They lie after
	// Until, so only the run at Then has missed them.
	Missed int64
}

func (r *Recurrence) numbers() [7]*int64 {
	return [...]*int64{(*int64)(&r.Every), &r.CatchUp, &r.Overlap, &r.Due, &r.Planned, &r.Missed, &r.Skipped}
}

func (h *Handover) numbers() [4]*int64 {
	return [...]*int64{(*int64)(&h.Every), &h.Until, &h.Then, &h.Missed}
}

// DueSpec returns the spec of which Due is a time.
func (r *Recurrence) DueSpec() Spec {
	if r.Handover.Until != 0 {
		return r.Handover.Spec
	}
	return r.Spec
}

// SetDue moves Due to a later time of that spec. If that ends a handover, Due is the first time after it.
func (r *Recurrence) SetDue(at int64) {
	r.Due = at
	if h := r.Handover; h.Until != 0 && at > h.Until {
		r.Due = h.Then
		r.Missed += h.Missed
		r.Handover = Handover{}
	}
}

// Encode returns the bytes.
func (r *Recurrence) Encode() string {
	data := varint.AppendText(make([]byte, 0, 96), r.Cron)
	data = varint.AppendText(data, r.Zone)
	for _, n := range r.numbers() {
		data = binary.AppendUvarint(data, uint64(*n))
	}
	if h := &r.Handover; h.Until != 0 || r.Had != 0 || r.Since != 0 {
		data = varint.AppendText(varint.AppendText(data, h.Cron), h.Zone)
		for _, n := range h.numbers() {
			data = binary.AppendUvarint(data, uint64(*n))
		}
	}
	if r.Had != 0 || r.Since != 0 {
		data = binary.AppendUvarint(data, uint64(r.Had))
	}
	if r.Since != 0 {
		data = binary.AppendUvarint(data, uint64(r.Since))
	}
	return string(data)
}

// Recurrence decodes that of a schedule. The store notices damage.
func (h *Head) Recurrence() (r Recurrence) {
	data := varint.NewReader([]byte(h.Repeat))
	r.Cron = string(data.Text())
	r.Zone = string(data.Text())
	for _, n := range r.numbers() {
		*n = int64(data.Uint())
	}

	// After the end of the bytes, the reader returns zero values.
	r.Handover.Cron = string(data.Text())
	r.Handover.Zone = string(data.Text())
	for _, n := range r.Handover.numbers() {
		*n = int64(data.Uint())
	}
	r.Had = int64(data.Uint())
	r.Since = int64(data.Uint())
	return r
}

// PlannedAfter reports whether a clock that was well ahead of a time has set Due.
func (r *Recurrence) PlannedAfter(now int64) bool { return r.Planned > now+time.Hour.Milliseconds() }

// Repeats reports whether an encoded head has the field Repeat. It costs far less than [ParseHead].
func Repeats(head []byte) bool {
	bits, _ := binary.Uvarint(head)
	return bits&(1<<(laterBits+1)) != 0
}

// IsSchedule reports whether the item with a sender and an encoded head is a schedule. One that an
// operator has failed is only a command that waits for its refusal.
func IsSchedule(from string, head []byte) bool {
	if !strings.HasPrefix(from, SchedulePrefix) {
		return false
	}
	bits, _ := binary.Uvarint(head)
	return Repeats(head) && bits&(1<<failureBit) == 0
}

// IsAhead reports whether the item is a schedule that a clock has planned which was well ahead of a time.
func (x *Item) IsAhead(now time.Time) bool {
	return x.Sort() == Schedule && new(x.Head.Recurrence()).PlannedAfter(now.UnixMilli())
}
