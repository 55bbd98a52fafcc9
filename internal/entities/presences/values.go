package presences

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A packet has the values of some rooms. Each room has its key, the number of its values, and for each of these its
// link and its JSON. A number is a varint, and a text has its length before it.

// values is the part of a room for what its presences show.
type values struct {
	byLink map[pending.Link]*value // a value may come before the list that has its link
	shows  uint64                  // counts the changes of this member's values
	sent   map[pending.Host]uint64 // up to which of these changes each other host of the list has them
}

// value is the newest that a presence has shown.
type value struct {
	json    []byte
	isNew   bool      // the board lacks it
	number  uint64    // of its change; 0 if it comes from another member
	heardAt time.Time // of one that does
}

// show takes the value of a presence of this member.
func (r *room) show(link pending.Link, json []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.own[link] == nil {
		return
	}
	if v, hasChanged := r.put(link, json); hasChanged {
		r.shows++
		v.number = r.shows
	}
}

// put keeps the bytes of a value, and needs the lock.
func (r *room) put(link pending.Link, json []byte) (_ *value, hasChanged bool) {
	v := r.byLink[link]
	if v == nil {
		v = new(value)
		r.byLink[link] = v
	}
	if bytes.Equal(v.json, json) {
		return v, false
	}
	v.json = json
	v.isNew = true
	r.keeper.pump.call(r)
	return v, true
}

// followHosts precedes the change of the room's list, and needs the lock.
func (r *room) followHosts(next List) {
	for link := range r.list {
		if next[link] == "" {
			delete(r.byLink, link)
		}
	}
	hosts := map[pending.Host]bool{}
	for link := range next {
		host := link.Host()
		hosts[host] = true
		if r.list[link] == "" { // its host may have opened the room only for this presence
			r.sent[host] = 0
		}
	}
	maps.DeleteFunc(r.sent, func(host pending.Host, _ uint64) bool { return !hosts[host] })
}

// repeat lets all values go out again, and forgets those whose links no list has brought.
func (r *room) repeat() {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.byLink, func(link pending.Link, v *value) bool {
		return v.number == 0 && r.list[link] == "" && time.Since(v.heardAt) > repeatEvery*lookEvery
	})
	if r.shows == 0 || len(r.sent) < 2 {
		return
	}
	for host, sent := range r.sent {
		if sent == r.shows { // or else it waits for credit, and its newest values would never get their turn
			r.sent[host] = 0
		}
	}
	r.keeper.pump.call(r)
}

// publish puts the changes on the board. It returns how many readers that has woken, and the hosts that lack a value.
func (r *room) publish() (readers int, behind []pending.Host) {
	r.mu.Lock()
	defer r.mu.Unlock()
	changes := map[string][]byte{}
	for link, v := range r.byLink {
		if id := r.list[link]; id != "" && v.isNew {
			changes[id] = v.json
			v.isNew = false
		}
	}
	hasChanged := r.board.change(changes, r.list)
	for _, p := range r.own {
		if p.isListed && (hasChanged || !p.isAdmitted) {
			p.isAdmitted = true
			readers += p.wakeReaders()
		}
	}

	for host, sent := range r.sent {
		if sent < r.shows {
			behind = append(behind, host)
		}
	}
	return readers, behind
}

// appendUnsent appends the values that a host lacks, the oldest first, until a packet is full. It reports whether
// that was all of them.
func (r *room) appendUnsent(packet []byte, host pending.Host) (_ []byte, isDone bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	sent, isListed := r.sent[host]
	if !isListed {
		return packet, true
	}
	var unsent []pending.Link
	for link, v := range r.byLink {
		if v.number > sent {
			unsent = append(unsent, link)
		}
	}
	slices.SortFunc(unsent, func(a, b pending.Link) int { return cmp.Compare(r.byLink[a].number, r.byLink[b].number) })

	count := 0
	for size := len(packet); count < len(unsent) && size < fullPacket; count++ {
		size += len(unsent[count]) + len(r.byLink[unsent[count]].json)
	}
	if count > 0 {
		packet = binary.AppendUvarint(varint.AppendText(packet, r.key), uint64(count))
	}
	for _, link := range unsent[:count] {
		v := r.byLink[link]
		packet = varint.AppendText(varint.AppendText(packet, string(link)), v.json)
		r.sent[host] = v.number
	}
	if count < len(unsent) {
		return packet, false
	}
	r.sent[host] = r.shows // the last change may have gone with its presence
	return packet, true
}

// See takes the packet of another member. It drops the values of an entity that has no presence here.
func (k *Keeper) See(packet []byte) {
	const smallestValue = 2
	for in := varint.NewReader(packet); in.Len() > 0 && !in.Failed(); {
		key := in.Text()
		k.mu.Lock()
		r := k.rooms[string(key)]
		k.mu.Unlock()

		for range in.Count(smallestValue) {
			link, json := in.Text(), in.Text()
			if r != nil && !in.Failed() {
				r.see(pending.Link(link), bytes.Clone(json))
			}
		}
	}
}

func (r *room) see(link pending.Link, json []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	v, _ := r.put(link, json)
	v.heardAt = time.Now()
}
