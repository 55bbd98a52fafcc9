package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/fanout"
)

// Start says where a topic is first read, for [Config]. The zero value is its oldest record.
//
// It applies to a partition only while the store does not know it. The store keeps the offsets as soon as the partitions are attached,
// so all members and all later runs use the same ones. A partition that is added to the topic later is read from its oldest record.
//
// Start is evaluated anew, and can then skip records, in these cases:
//   - The process crashed before it had committed the start offsets.
//   - The store has forgotten the source.
//   - The store was rolled back or restored to before the source was first attached.
//   - You attach [Topics.Sources] yourself, and some of them only in a later run.
//
// To read the records since the first start again, use [StartAtTime] with the time of that start.
// Forget all partitions of a topic together. If the store still knows one that was first read
// without Start, a forgotten partition may look newly added, and begin at its oldest record.
//
// Do not combine Start with a source that you wrap in your own type. Such a source evaluates Start
// in every run. The offset is part of the name of its log, so Attach returns a *sheaf.LogError once
// the offset differs. The first [Topics.Feed] fails if finding the offsets takes over ten seconds.
//
// You can use Start to skip a backlog and keep the state. The app never gets the skipped records.
// If you move the offsets back instead, it applies records a second time.
//
//  1. Restart all members without reading the topic.
//  2. Forget every partition of the topic, as in sheaf forget-source --source orders/3.
//  3. Set Start, and restart the members with the topic.
type Start struct {
	kind  startKind
	time  time.Time
	group string
}

type startKind int

const (
	atOldest startKind = iota
	atNewest
	atTime
	atGroup
)

// StartAtNewest skips the records that are committed when [Open] is first called, or, if that
// cannot find the ends, when the partitions are attached. It begins before the records of open
// transactions.
func StartAtNewest() Start { return Start{kind: atNewest} }

// StartAtTime begins each partition at its first record whose timestamp is t or later, or at its end if it has none. The time must not be in the future.
func StartAtTime(t time.Time) Start { return Start{kind: atTime, time: t} }

// StartAtGroup continues where a consumer group has committed its offsets. Stop its consumers
// first. A partition for which the group has no offset is read from its oldest record. If the group
// has no offsets at all in the topics, they cannot be attached. Nor can they if an offset is beyond
// the end of its partition. To keep the lag graphs of the group, also make it [Config].Group.
func StartAtGroup(group string) Start { return Start{kind: atGroup, group: group} }

func (s Start) validate() error {
	switch {
	case s.kind == atGroup && s.group == "":
		return fmt.Errorf("%w: the group of kafka.StartAtGroup is empty", ErrConfig)
	case s.kind == atTime && (s.time.IsZero() || time.Until(s.time) > time.Minute):
		return fmt.Errorf("%w: the time of kafka.StartAtTime is zero or in the future: %v", ErrConfig, s.time)
	}
	return nil
}

// startTime is the longest that Open waits for the start offsets. It does not fail without them, since most runs do not need them.
const startTime = 2 * time.Second

// starts finds the offsets of a [Start] for the partitions that existed at Open. An offset does not change once it is found.
type starts struct {
	Start
	brokers *brokers
	counts  map[string]int32 // number of partitions of each topic; empty for a start at the oldest record

	mu      sync.Mutex // guards the fields below, and is held during a search
	missing []partition
	found   map[partition]int64 // -1 if the group has no offset
}

func findStarts(ctx context.Context, s Start, b *brokers) *starts {
	all := &starts{Start: s, brokers: b, counts: map[string]int32{}, found: map[partition]int64{}}
	if s.kind != atOldest {
		for _, l := range b.partitions() {
			all.counts[l.topic]++
			all.missing = append(all.missing, l.partition)
		}
		_ = all.search(ctx, startTime) // offsetOf tries again
	}
	return all
}

// offsetOf returns the start of a partition. If that is not found yet, it searches for some time.
func (s *starts) offsetOf(ctx context.Context, p partition, limit time.Duration) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var err error
	if _, found := s.found[p]; !found {
		err = s.search(ctx, limit)
	}
	if offset, found := s.found[p]; found {
		return offset, nil
	}
	return 0, fmt.Errorf("find the offset of kafka.Config.Start for %v: %w", p, err)
}

// known returns the start of a partition if it is found.
func (s *starts) known(p partition) (offset int64, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	offset, found = s.found[p]
	return offset, found
}

// search asks for the missing offsets until it has all, or some time has passed.
func (s *starts) search(ctx context.Context, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ask := s.askLeaders
	if s.kind == atGroup {
		ask = s.askGroup
	}
	for first := error(nil); ; {
		err := ask(ctx)
		s.missing = slices.DeleteFunc(s.missing, func(p partition) bool { _, found := s.found[p]; return found })
		if first = cmp.Or(first, err); err == nil || errors.Is(err, ErrConfig) {
			return err
		}
		if !pause(ctx, hedgeAfter) {
			return first // later errors may only say that the time is over
		}
	}
}

func (s *starts) askGroup(ctx context.Context) error {
	offsets, err := s.brokers.committed(ctx, s.group, s.missing)
	if err != nil {
		return fmt.Errorf("group %q: %w", s.group, needing("Describe on the group", err))
	}
	if len(offsets) == 0 {
		return fmt.Errorf("%w: group %q has no offsets for these topics: check its name, or choose another start", ErrConfig, s.group)
	}
	if err := s.checkEnds(ctx, offsets); err != nil {
		return err
	}
	for _, p := range s.missing {
		s.found[p] = -1
	}
	maps.Copy(s.found, offsets)
	return nil
}

// checkEnds refuses an offset beyond the end of its partition. Once sealed, it would skip the records up to there.
func (s *starts) checkEnds(ctx context.Context, offsets map[partition]int64) error {
	all := slices.Collect(maps.Keys(offsets))
	return cmp.Or(fanout.Each(len(all), func(i int) error {
		end, err := s.brokers.offset(ctx, all[i], latest, 0)
		if offset := offsets[all[i]]; err == nil && offset > end {
			return fmt.Errorf("%w: group %q has the offset %d for %v, which ends at %d: reset the group's offsets, or choose another start",
				ErrConfig, s.group, offset, all[i], end)
		}
		return err
	})...)
}

func (s *starts) askLeaders(ctx context.Context) (err error) {
	offsets := make([]int64, len(s.missing))
	errs := fanout.Each(len(s.missing), func(i int) (err error) {
		offsets[i], err = s.askLeader(ctx, s.missing[i])
		return err
	})
	for i, p := range s.missing {
		if errs[i] == nil {
			s.found[p] = offsets[i]
		}
	}
	return cmp.Or(errs...)
}

// askLeader asks for the end first, so that no record is missed that arrives between the two requests. The end is the first offset of an open
// transaction, if there is one.
func (s *starts) askLeader(ctx context.Context, p partition) (int64, error) {
	end, err := s.brokers.offset(ctx, p, latest, readCommitted)
	if err != nil || s.kind == atNewest {
		return end, err
	}
	first, err := s.brokers.offset(ctx, p, max(s.time.UnixMilli(), 0), readCommitted)
	if first < 0 {
		first = end
	}
	return first, err
}
