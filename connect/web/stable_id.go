package web

import (
	"errors"
	"net/http"
)

// An entity remembers the idempotency keys of its own requests. So a hook that makes a new id each time would let each
// retry be applied again. To find that out, the hook runs twice for the first request with a key whose id it sets.

var errUnstableID = errors.New("the hook of web.Guard gives one request another id each time, so a retry with its " +
	"Idempotency-Key would be applied again: make the id from the user and that header")

// copyForIDCheck returns a copy of a request for [reader.checkID], before the hook may change it; nil if none is
// needed.
func (rd *reader[E]) copyForIDCheck(r *http.Request, guard hook) *http.Request {
	if guard == nil || !rd.form.usesID || !hasKey(r) || rd.hasCheckedID.Load() {
		return nil
	}
	return r.Clone(r.Context())
}

// checkID takes the id that the hook has given to a part of the body, and returns an error if it then gives another.
func (rd *reader[E]) checkID(copied *http.Request, guard hook, body, part []byte, hookNames bool, id string) error {
	again := copied.PathValue("id")
	if id == again {
		return nil
	}
	command, wrong := rd.decode(copied, part, "", hookNames)
	if wrong != nil {
		return nil
	}

	// A hook that redeems a ticket fails the second time. That says nothing about its ids.
	if _, err := guard.admitWithBody(copied, body, &again, command, true); err == nil && again != id {
		return errUnstableID
	}
	rd.hasCheckedID.Store(true)
	return nil
}
