package presences

import "slices"

// Reader gets all that the presences of an entity show, and then the changes. Nothing is kept for a slow reader: it
// gets the difference to the version that it has. A reader that waits needs no goroutine, whose stack would be a
// tenth of the memory of an idle socket.
type Reader struct {
	presence *Presence
	wake     func()

	// The room's lock guards these.
	has      uint64 // the version of the board; 0 before the first frame
	isClosed bool
}

// NewReader returns a reader for a presence. After each time that Next has returned nil, wake is called once, when
// there is a frame. It runs under a lock, so it must not wait, nor use the reader or the presence.
func NewReader(p *Presence, wake func()) *Reader { return &Reader{presence: p, wake: wake} }

// Next returns what the reader lacks; nil if that is nothing, or if the connection has ended.
func (r *Reader) Next() *Frame {
	p, room := r.presence, r.presence.room
	room.mu.Lock()
	defer room.mu.Unlock()
	switch {
	case r.isClosed || p.connected.Err() != nil:
		return nil
	case !p.isAdmitted || r.has == room.board.version:
		p.waiting = append(p.waiting, r)
		return nil
	}
	frame := room.board.frameAfter(r.has)
	r.has = room.board.version
	return frame
}

// Close makes sure that wake is not called any more.
func (r *Reader) Close() {
	p := r.presence
	p.room.mu.Lock()
	defer p.room.mu.Unlock()
	r.isClosed = true
	p.waiting = slices.DeleteFunc(p.waiting, func(other *Reader) bool { return other == r })
}

// wakeReaders follows a change of what a presence can see, and returns how many have waited. It needs the room's lock.
func (p *Presence) wakeReaders() int {
	woken := len(p.waiting)
	for _, r := range p.waiting {
		r.wake()
	}
	clear(p.waiting)
	p.waiting = p.waiting[:0]
	return woken
}
