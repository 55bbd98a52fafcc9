package monitor

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/partition/delta"
	"github.com/sheaf-go/sheaf/vnode"
)

// search finds the entity with a key, or else those of all kinds with that id.
func (es *entities) search(r *http.Request) (explain.List, error) {
	id, err := parseKey(r.URL.Query().Get("id"))
	if err != nil {
		return explain.List{}, err
	}
	keys := []string{id}
	for _, kind := range es.kinds() {
		keys = append(keys, kind+"/"+id)
	}
	var found []vnode.Entry
	for _, key := range keys {
		encoded, _, err := es.get(r.Context(), key)
		if err != nil {
			return explain.List{}, err
		}
		if encoded == nil {
			continue
		}
		found = append(found, vnode.Entry{Key: []byte(key), Value: encoded})
		if key == id {
			break
		}
	}
	return es.list(r.Context(), found)
}

// A page ends when it is full, or has taken some time: a rare kind may be in any vnode.
const (
	pageSize = 50
	pageTime = 250 * time.Millisecond
)

// cursor is a place among all keys, which are ordered by vnode first.
type cursor struct {
	vnode int
	after []byte
}

func (c cursor) String() string { return fmt.Sprintf("%d-%x", c.vnode, c.after) }

func parseCursor(text string) (cursor, error) {
	number, digits, _ := strings.Cut(cmp.Or(text, "0"), "-")
	v, wrongNumber := strconv.ParseUint(number, 10, 16)
	after, wrongDigits := hex.DecodeString(digits)
	if errors.Join(wrongNumber, wrongDigits) != nil {
		return cursor{}, refuse(http.StatusBadRequest, "%.100q is no cursor: give the Next of a page", text)
	}
	return cursor{int(v), after}, nil
}

// placeOf returns the kind and the cursor that a request names.
func (es *entities) placeOf(r *http.Request) (kind string, at cursor, err error) {
	kind = r.URL.Query().Get("kind")
	if !slices.Contains(es.kinds(), kind) {
		return kind, at, refuse(http.StatusNotFound, "there is no kind %.100q: the kinds are %q", kind, es.kinds())
	}
	at, err = parseCursor(r.URL.Query().Get("after"))
	return kind, at, err
}

// browse returns a page of the entities of one kind.
func (es *entities) browse(r *http.Request) (explain.List, error) {
	ctx := r.Context()
	kind, at, err := es.placeOf(r)
	if err != nil {
		return explain.List{}, err
	}
	var found []vnode.Entry
	vnodes := es.Newest().Identity.Capacity
	for began := time.Now(); at.vnode < vnodes && len(found) < pageSize && time.Since(began) < pageTime; {
		more, err := es.entriesAt(ctx, at, []byte(kind+"/"))
		if err != nil {
			return explain.List{}, err
		}
		slices.SortFunc(more, byKey)
		if room := pageSize - len(found); len(more) > room {
			more = more[:room]
			at.after = more[room-1].Key
		} else {
			at = cursor{vnode: at.vnode + 1}
		}
		for _, e := range more { // or each would keep the copy of its whole vnode
			found = append(found, vnode.Entry{Key: bytes.Clone(e.Key), Value: bytes.Clone(e.Value)})
		}
	}
	slices.SortFunc(found, byKey)
	page, err := es.list(ctx, found)
	if at.vnode < vnodes {
		page.Next = at.String()
		page.Percent = 100 * at.vnode / vnodes
	}
	return page, err
}

// byKey puts short keys first, so that 9 precedes 10.
func byKey(a, b vnode.Entry) int {
	return cmp.Or(cmp.Compare(len(a.Key), len(b.Key)), bytes.Compare(a.Key, b.Key))
}

// entriesAt returns the states with a prefix that follow a cursor in its vnode, in no order.
func (es *entities) entriesAt(ctx context.Context, at cursor, prefix []byte) (all []vnode.Entry, _ error) {
	select {
	case es.browsing <- struct{}{}:
		defer func() { <-es.browsing }()
	case <-ctx.Done():
		return nil, fmt.Errorf("wait for others who browse: %w", context.Cause(ctx))
	}
	copied, err := es.operating.CopyVnode(ctx, vnode.ID(at.vnode))
	if err != nil {
		return nil, err
	}
	err = delta.Each(copied, func(e vnode.Entry) error {
		if bytes.HasPrefix(e.Key, prefix) && byKey(e, vnode.Entry{Key: at.after}) > 0 {
			all = append(all, e)
		}
		return nil
	})
	return all, err
}

// list sums up some states, with one question to the coordinator.
func (es *entities) list(ctx context.Context, entries []vnode.Entry) (explain.List, error) {
	app, page := explain.NewApp(es.Newest()), explain.List{Entities: []explain.Summary{}, Percent: 100}
	var states []*explain.State
	var q explain.Question
	for _, e := range entries {
		s, err := app.Read(string(e.Key), e.Value)
		if err != nil {
			return page, err
		}
		states = append(states, s)
		own := s.Question()
		q.Calls = append(q.Calls, own.Calls[:min(len(own.Calls), pageSize)]...)
		q.Senders = append(q.Senders, own.Senders...)
	}
	if len(states) == 0 {
		return page, nil
	}
	answer, _ := es.consult(ctx, q) // the page of each entity says why there is none
	for _, s := range states {
		page.Entities = append(page.Entities, s.Explain(time.Now(), answer).Summary)
	}
	return page, nil
}
