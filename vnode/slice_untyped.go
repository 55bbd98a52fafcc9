package vnode

import "github.com/sheaf-go/sheaf/internal/partition/access"

// untypedSlice implements [access.Slice]. It is a type of its own, since the exported methods of a
// [Slice] are promised to programs.
type untypedSlice[K Key, S any] Slice[K, S]

// sliceTaker is what the engine passes to [NewSlice] as the codec. It takes the new slice, and
// returns the app's codec.
type sliceTaker[S any] interface {
	TakeSlice(access.Slice) Codec[S]
}

func (s *Slice[K, S]) untyped() access.Slice      { return (*untypedSlice[K, S])(s) }
func (s *untypedSlice[K, S]) typed() *Slice[K, S] { return (*Slice[K, S])(s) }

func (s *untypedSlice[K, S]) Typed() any { return s.typed() }
func (s *untypedSlice[K, S]) Len() int   { return s.typed().Len() }

func (s *untypedSlice[K, S]) Load(delta []byte, epoch uint64) error {
	return s.typed().Load(delta, Epoch(epoch))
}

func (s *untypedSlice[K, S]) Get(hash uint64, key any) (state any, found bool) {
	return s.typed().Get(hash, *key.(*K))
}

func (s *untypedSlice[K, S]) Unchanged(hash uint64, key any) bool {
	return s.typed().Unchanged(hash, *key.(*K))
}

func (s *untypedSlice[K, S]) All(yield func(key []byte, state any) bool) {
	var key []byte
	s.typed().All(func(k K, state *S) bool {
		key = s.ops.Append(key[:0], k)
		return yield(key, state)
	})
}

func (s *untypedSlice[K, S]) MarkOf(hash uint64, key any) uint64 {
	if p, i, found := s.pages.find(hash, *key.(*K)); found {
		return uint64(p.slots[i].stamp.mark())
	}
	return 0
}

func (s *untypedSlice[K, S]) Marks() (noted, sealed uint64) { return uint64(s.noted), uint64(s.sealed) }

func (s *untypedSlice[K, S]) ChainBytes() int { return bytesOf(s.chain) }
