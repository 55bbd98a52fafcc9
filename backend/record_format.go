package backend

// A store keeps the format of v0.1.0 until a record needs a field that this format lacks.
const (
	ledgerFormat = 3 // of a new store, and the oldest that this release reads
	newestFormat = 4
)

// format returns the format in which a record is written. It never falls from one record to the next.
func (r *Record) format() uint32 {
	if r.Repaired != 0 || len(r.Skips) > 0 || r.Waking.Len() > 0 || r.parks() {
		return newestFormat
	}
	return r.Identity.Format
}
