package lane_test

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/internal/testkit/story"
)

var update = flag.Bool("update", false, "write the traces into the stories")

// TestStories plays the stories in testdata on one receiver (I4, I5). Dealers are letters, and s:5 is position 5 of source s. The steps are:
//
//	table s:a:5 t:b:0:log version=1 epoch=0              a record: source, reader, cut, and log if that is not the source's name
//	batch a s:6 s:7 version=1 round=0 from=0 assumes=s:5  a batch of a dealer arrives
//	barrier a s:7                                        is the vnode beyond these cuts?
//	positions a                                          what the vnode tells a dealer
func TestStories(t *testing.T) {
	story.Run(t, *update, func() story.Player { return &player{tables: map[uint64]*lane.Table{}, cuts: map[string]uint64{}} })
}

type player struct {
	receiver *lane.Receiver
	newest   *lane.Table
	tables   map[uint64]*lane.Table // by version
	cuts     map[string]uint64      // also of the sources that have left
}

func (p *player) Play(s story.Step) []string {
	switch s.Verb {
	case "table":
		return p.table(s)
	case "batch":
		return p.batch(s)
	case "barrier":
		return p.barrier(s)
	case "positions":
		positions := p.receiver.Positions(dealer(s.Args[0]))
		trace := "above their cuts:"
		for _, name := range slices.Sorted(maps.Keys(positions)) {
			trace += fmt.Sprintf(" %s:%d", name, positions[name])
		}
		return []string{trace}
	}
	s.Refuse("unknown verb")
	return nil
}

func dealer(letter string) uint64 { return uint64(letter[0]) }

func position(s story.Step, word string) (source string, at uint64) {
	source, number, _ := strings.Cut(word, ":")
	return source, s.Number(number)
}

func (p *player) table(s story.Step) []string {
	t := &lane.Table{Version: s.Number(s.Named["version"]), Epoch: s.Number(s.Named["epoch"])}
	for _, word := range s.Args {
		f := strings.SplitN(word, ":", 4)
		f = append(f, f[0])
		source := lane.Source{Name: f[0], Reader: dealer(f[1]), Cut: s.Number(f[2]), Log: f[3]}
		t.Sources, t.Dealers = append(t.Sources, source), append(t.Dealers, source.Reader)
		p.cuts[source.Name] = source.Cut
	}
	p.newest, p.tables[t.Version] = t, t
	if p.receiver == nil {
		p.receiver = lane.NewReceiver(t)
	} else if p.receiver.Learn(t, p.cuts) {
		return []string{"void: the vnode holds events that no cut will cover"}
	}
	return nil
}

// batch makes a part of each event.
func (p *player) batch(s story.Step) (trace []string) {
	sender, events, version := dealer(s.Args[0]), s.Args[1:], s.Number(s.Named["version"])
	l := &lane.Load{}
	for i, event := range events {
		name, _ := position(s, event)
		source, _ := p.tables[version].Find(name)
		l.Parts = append(l.Parts, lane.Part{Source: int32(source), First: int32(i)})
	}
	if name, at := position(s, s.Named["assumes"]); name != "" {
		l.Assumes = map[string]uint64{name: at}
	}
	if !p.receiver.Reads(sender, version, l) {
		return []string{"stale"}
	}
	from := s.Number(s.Named["from"])
	if !p.receiver.Follows(sender, s.Number(s.Named["round"]), from, from+uint64(len(events)), l.Assumes) {
		return []string{"gap"}
	}
	for i, event := range events {
		if _, at := position(s, event); at > p.receiver.Take(l, int(l.Parts[i].Source), at) {
			trace = append(trace, "applies "+event)
		} else {
			trace = append(trace, "skips "+event)
		}
	}
	return trace
}

func (p *player) barrier(s story.Step) []string {
	var cuts []lane.Mark
	for _, word := range s.Args[1:] {
		name, at := position(s, word)
		source, _ := p.newest.Find(name)
		cuts = append(cuts, lane.Mark{Source: source, At: at})
	}
	if p.receiver.Beyond(dealer(s.Args[0]), cuts) {
		return []string{"refused: the vnode is beyond a cut"}
	}
	return []string{"counts"}
}
