package lifecycle

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
)

// With a view or a sink, a store has many small records a second. A series then puts the small pieces of
// a point into one object, a pack. That has their bytes one after the other, and the point says where each
// begins.

const (
	packPrefix   = dataPrefix + "pack/"
	largestSmall = 256 << 10
	largestPack  = 8 << 20

	// A point is crowded with so many small pieces, and packing begins after so many such points in a row.
	// Other apps keep the first format.
	crowd         = 3
	crowdedInARow = 5
)

// Place is where an object lies in a pack.
type Place struct {
	Pack string `json:"pack"`
	At   int64  `json:"at"`
}

func isPack(key string) bool {
	id, hasPrefix := strings.CutPrefix(key, packPrefix)
	return hasPrefix && uuid.Validate(id) == nil
}

func (p *Point) hasValidPlaces() bool {
	for _, place := range p.Packed {
		if !isPack(place.Pack) || place.At < 0 || place.At > largestPack {
			return false
		}
	}
	return true
}

// Packing is what a writer remembers from one reading of its series to the next. Its zero value is ready.
type Packing struct {
	crowded int // points in a row
}

type packedPiece struct {
	Place
	size int64
}

// packer shows the pieces in packs as if they were objects of the archive.
type packer struct {
	backend.Objects
	packing *Packing

	mu           sync.Mutex // guards the fields below
	packed       map[string]packedPiece
	waiting      map[string][]byte // for the next pack
	waitingBytes int
	small        int // pieces since the last point
}

func newPacker(archive backend.Objects, packing *Packing) *packer {
	return &packer{Objects: archive, packing: packing, packed: map[string]packedPiece{}, waiting: map[string][]byte{}}
}

// Create implements [backend.Objects].
func (p *packer) Create(ctx context.Context, key string, data []byte) error {
	piece, isData := strings.CutPrefix(key, dataPrefix)
	isWholeObject := strings.HasSuffix(key, ".0") && len(data) <= largestSmall

	// A shape is never deleted, and so would keep its pack for ever.
	if isData && isWholeObject && !isShape(piece) && p.keep(key, data) {
		return nil
	}
	return p.Objects.Create(ctx, key, data)
}

// keep counts a small piece, and reports whether it has taken that for the next pack.
func (p *packer) keep(key string, data []byte) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.small++
	if p.packing.crowded < crowdedInARow || p.waitingBytes+len(data) > largestPack {
		return false
	}
	p.waiting[key] = bytes.Clone(data)
	p.waitingBytes += len(data)
	return true
}

// Get implements [backend.Objects].
func (p *packer) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	p.mu.Lock()
	data, isWaiting := p.waiting[key]
	piece, isPacked := p.packed[key]
	p.mu.Unlock()
	switch {
	case isWaiting:
		piece.size = int64(len(data))
	case !isPacked:
		return p.Objects.Get(ctx, key, part)
	}

	if part.Size == 0 {
		part.Size = piece.size - part.Offset
	}
	switch {
	case part.Size <= 0 || part.Offset+part.Size > piece.size:
		return nil, io.ErrUnexpectedEOF
	case isWaiting:
		return bytes.Clone(data[part.Offset:][:part.Size]), nil
	}
	return p.Objects.Get(ctx, piece.Pack, backend.Range{Offset: piece.At + part.Offset, Size: part.Size})
}

// Delete implements [backend.Objects]. It only forgets a packed piece: the pack goes once no point names it.
func (p *packer) Delete(ctx context.Context, key string) error {
	p.mu.Lock()
	data, isWaiting := p.waiting[key]
	_, isPacked := p.packed[key]
	p.waitingBytes -= len(data)
	delete(p.waiting, key)
	delete(p.packed, key)
	p.mu.Unlock()
	if isWaiting || isPacked {
		return nil
	}
	return p.Objects.Delete(ctx, key)
}

// flush writes the pieces that wait, and tells a point where its objects are. Nothing runs beside it.
func (p *packer) flush(ctx context.Context, point *Point, have sizes) error {
	if err := p.writePack(ctx, point.pieces(), have); err != nil {
		return err
	}

	// Once begun, packing lasts until [Series.Unpack].
	if p.small >= crowd {
		p.packing.crowded++
	} else if p.packing.crowded < crowdedInARow {
		p.packing.crowded = 0
	}
	p.small = 0

	for object := range point.Objects {
		piece, isPacked := p.packed[point.pieceKey(object, 0)]
		if !isPacked {
			continue
		}
		if point.Packed == nil {
			point.Format = packFormat
			point.Packed = map[string]Place{}
		}
		point.Packed[object] = piece.Place
	}
	return nil
}

// writePack makes a pack of the waiting pieces that are needed, and brings what the archive has up to date.
func (p *packer) writePack(ctx context.Context, needed, have sizes) error {
	key := packPrefix + uuid.NewString()
	var pack []byte
	packed := map[string]packedPiece{}
	for _, piece := range slices.Sorted(maps.Keys(p.waiting)) {
		if needed[piece] == 0 { // an earlier try has left it
			delete(have, piece)
			continue
		}
		packed[piece] = packedPiece{Place{key, int64(len(pack))}, needed[piece]}
		pack = append(pack, p.waiting[piece]...)
	}
	if len(pack) > 0 {
		if err := backend.CreateOnce(ctx, p.Objects, key, pack); err != nil {
			return err
		}
		have[key] = int64(len(pack))
	}
	maps.Copy(p.packed, packed)
	clear(p.waiting)
	p.waitingBytes = 0
	return nil
}

// findPacked follows a listing, and adds the pieces that the packs of the points have.
func (s *Series) findPacked() {
	for _, p := range slices.Backward(s.points) { // a later place has replaced a damaged one
		for object, place := range p.Packed {
			piece, size := p.pieceKey(object, 0), p.Objects[object]
			if s.have[piece] == 0 && s.have[place.Pack] >= place.At+size {
				s.have[piece] = size
				s.archive.packed[piece] = packedPiece{place, size}
			}
		}
	}
}

// named returns the pieces of a point, and its packs with the bytes that it needs of each.
func (p *Point) named() sizes {
	all := p.pieces()
	for object, place := range p.Packed {
		all[place.Pack] = max(all[place.Pack], place.At+p.Objects[object])
	}
	return all
}

// Unpack makes the next point name no pack. It copies the objects that are still needed one by one.
func (s *Series) Unpack() {
	for piece := range s.archive.packed {
		delete(s.have, piece)
	}
	clear(s.archive.packed)
	s.archive.packing.crowded = 0
}
