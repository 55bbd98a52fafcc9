package calls

import "container/heap"

// byAge is a heap of calls, the oldest first.
type byAge []*Call

func (h byAge) Len() int           { return len(h) }
func (h byAge) Less(i, j int) bool { return h[i].since < h[j].since }

func (h byAge) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].ageAt, h[j].ageAt = int32(i), int32(j)
}

func (h *byAge) Push(x any) {
	c := x.(*Call)
	c.ageAt = int32(len(*h))
	*h = append(*h, c)
}

func (h *byAge) Pop() any { return popLast((*[]*Call)(h)) }

// byPause is a heap of calls, by the end of their pauses.
type byPause []*Call

func (h byPause) Len() int           { return len(h) }
func (h byPause) Less(i, j int) bool { return h[i].due < h[j].due }

func (h byPause) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].pauseAt, h[j].pauseAt = int32(i), int32(j)
}

func (h *byPause) Push(x any) {
	c := x.(*Call)
	c.pauseAt = int32(len(*h))
	*h = append(*h, c)
}

func (h *byPause) Pop() any { return popLast((*[]*Call)(h)) }

// first removes the call whose pause ends first.
func (h *byPause) first() *Call {
	c := (*h)[0]
	heap.Pop(h)
	return c
}

func popLast(all *[]*Call) *Call {
	last := len(*all) - 1
	c := (*all)[last]
	(*all)[last] = nil
	*all = (*all)[:last]
	return c
}
