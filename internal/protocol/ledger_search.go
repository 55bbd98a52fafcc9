package protocol

import "time"

const (
	searchAgain  = time.Second      // pause after a search that failed or found nothing new
	searchSilent = 5 * time.Second  // interval of searches while no messages arrive
	searchSeldom = 20 * time.Second // the same, for a coordinator: another may have replaced it
)

// ledgerSearch decides when an instance searches the ledger for a newer record than the known one.
type ledgerSearch struct {
	open     bool
	silentAt time.Duration // time of the next search if no messages arrive
	nextAt   time.Duration // earliest time of the next search
	behind   uint64        // highest record number that another instance named and that is not known here
	sought   uint64        // value of behind when the last search began
	began    time.Duration // of the last search
	missing  uint64        // see [FollowerRules.MissingRecord]

	took [2]time.Duration // of the last searches that found nothing new, and so made two requests
}

// named records that another instance named a record. If it would be new, a search begins at once,
// unless the last search did not find that record.
func (s *ledgerSearch) named(seq, known uint64, now time.Duration) {
	if seq > s.behind && seq > known {
		s.behind = seq
		if seq > s.missing {
			s.nextAt = now
		}
	}
}

// due returns the time of the next search.
func (s *ledgerSearch) due(known uint64) time.Duration {
	if s.behind > known {
		return s.nextAt
	}
	return max(s.silentAt, s.nextAt)
}

func (s *ledgerSearch) begin(now time.Duration) FollowerEffect {
	s.open = true
	s.sought = s.behind
	s.began = now
	return FollowerEffect{Search: true}
}

func (s *ledgerSearch) end(now time.Duration) {
	s.open = false
	s.nextAt = now + searchAgain
}

// compare notes, after a search, whether it found the record that another instance had named.
func (s *ledgerSearch) compare(known uint64, now time.Duration) {
	if s.missing = 0; s.sought > known {
		s.missing = s.sought
	}
	if s.behind == s.sought {
		s.behind = 0
	} else {
		s.nextAt = now // another record was named after the search began
	}
}

// foundNothing measures a search that has ended without a new record.
func (s *ledgerSearch) foundNothing(now time.Duration) {
	s.took = [2]time.Duration{now - s.began, s.took[0]}
}

// usualTime returns how long such a search takes. One alone may have met a pause of this process.
func (s *ledgerSearch) usualTime() time.Duration { return min(s.took[0], s.took[1]) }
