package monitor

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/vnode"
)

// census counts the entities of a kind by status, in as many vnodes as it can read in a short time. It
// lists the first that follow the key "from", of one status if the request names one. The page asks until
// it has seen all vnodes, and merges the answers. So no member holds more than one vnode's copy.
func (es *entities) census(r *http.Request) (explain.Census, error) {
	ctx, status := r.Context(), r.URL.Query().Get("status")
	c := explain.Census{Counts: map[string]int{}}
	kind, at, err := es.placeOf(r)
	if err != nil {
		return c, err
	}
	if all := explain.Statuses(); status != "" && !slices.Contains(all, status) {
		return c, refuse(http.StatusBadRequest, "entities are not counted by the status %.100q, but by %q", status, all)
	}
	var from string
	if text := r.URL.Query().Get("from"); text != "" {
		if from, err = parseKey(text); err != nil {
			return c, err
		}
	}

	var first []vnode.Entry
	app, vnodes := explain.NewApp(es.Newest()), es.Newest().Identity.Capacity
	for began := time.Now(); at.vnode < vnodes && time.Since(began) < pageTime; at = (cursor{vnode: at.vnode + 1}) {
		entries, err := es.entriesAt(ctx, at, []byte(kind+"/"))
		if err != nil {
			return c, err
		}
		taken := 0
		for _, e := range entries {
			state, err := app.Read(string(e.Key), e.Value)
			if err != nil {
				return c, err
			}
			c.Counts[state.Status()]++
			if status != "" && state.Status() != status || byKey(e, vnode.Entry{Key: []byte(from)}) <= 0 {
				continue
			}
			c.More++
			if taken++; taken <= pageSize { // the entries of a vnode are in order
				first = append(first, vnode.Entry{Key: bytes.Clone(e.Key), Value: bytes.Clone(e.Value)})
			}
		}
		slices.SortFunc(first, byKey)
		first = first[:min(len(first), pageSize)]
	}

	c.More -= len(first)
	c.List, err = es.list(ctx, first)
	for _, e := range first {
		c.Order = append(c.Order, fmt.Sprintf("%08x%x", len(e.Key), e.Key))
	}
	if at.vnode < vnodes {
		c.Next = at.String()
		c.Percent = 100 * at.vnode / vnodes
	}
	return c, err
}
