package wire

import (
	"encoding/binary"

	"github.com/sheaf-go/sheaf/remote"
)

// Bundle is several tracked frames in one.
type Bundle struct {
	Parts []remote.Tracked
	Limit int // largest size of a frame, in bytes
}

var _ remote.Tracked = Bundle{}

// Size implements [remote.Frame].
func (f Bundle) Size() (size int) {
	for _, part := range f.Parts {
		size += part.Size()
	}
	return size
}

// Append implements [remote.Frame]. The parts are small in memory, but the app's codec may make more of
// them. One that does not fit is left out, and its sender repeats it like any that is lost.
func (f Bundle) Append(b []byte) ([]byte, error) {
	begin := len(b)
	b = append(b, kindBundle)
	for _, part := range f.Parts {
		at := len(b)
		longer, err := part.Append(append(b, 0, 0, 0, 0))
		if err == nil && len(longer)-begin <= f.Limit {
			b = longer
			binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
		}
	}
	return b, nil
}

// Done implements [remote.Tracked].
func (f Bundle) Done() {
	for _, part := range f.Parts {
		part.Done()
	}
}

// IsBundle reports whether a frame holds several.
func IsBundle(frame []byte) bool { return len(frame) > 0 && frame[0] == kindBundle }

// Unbundle returns the parts of a bundle. They refer to its bytes.
func Unbundle(frame []byte) (parts [][]byte, _ error) {
	for rest := frame[1:]; len(rest) > 0; {
		if len(rest) < 4 {
			return nil, ErrMalformed
		}
		end := 4 + int64(binary.LittleEndian.Uint32(rest))
		if end > int64(len(rest)) || IsBundle(rest[4:end]) {
			return nil, ErrMalformed
		}
		parts = append(parts, rest[4:end])
		rest = rest[end:]
	}
	return parts, nil
}
