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
	var from vnode.Entry
	if text := r.URL.Query().Get("from"); text != "" {
		key, err := parseKey(text)
		if err != nil {
			return c, err
		}
		from.Key = []byte(key)
	}

	var first []vnode.Entry
	app, vnodes := explain.NewApp(es.Newest()), es.Newest().Identity.Capacity
	for began := time.Now(); at.vnode < vnodes && time.Since(began) < pageTime; at = (cursor{vnode: at.vnode + 1}) {
		entries, err := es.entriesAt(ctx, at, []byte(kind+"/"))
		if err != nil {
			return c, err
		}
		for _, e := range entries {
			own, err := app.Status(e.Key, e.Value)
			if err != nil {
				return c, err
			}
			c.Counts[own]++
			if isAskedFor := (status == "" || own == status) && byKey(e, from) > 0; isAskedFor {
				c.More++
				first = keepIfFirst(first, e)
			}
		}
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

// keepIfFirst adds an entry to the first page of those so far, in order, if it belongs there.
func keepIfFirst(page []vnode.Entry, e vnode.Entry) []vnode.Entry {
	if len(page) == pageSize && byKey(e, page[pageSize-1]) > 0 {
		return page
	}
	i, _ := slices.BinarySearchFunc(page, e, byKey)
	own := vnode.Entry{Key: bytes.Clone(e.Key), Value: bytes.Clone(e.Value)} // or it would keep its whole vnode
	page = slices.Insert(page, i, own)
	return page[:min(len(page), pageSize)]
}
