//go:build !(old && level6)

package main

import (
	"net/http"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

func routeFinalize(in *entity.Instance[kinds]) {
	route("/finalize", func(r *http.Request) (struct{}, error) {
		return struct{}{}, in.Finalize(r.Context())
	})
}

// levelOf returns the level of the store, and the features that wait for a higher one.
func levelOf(st sheaf.Status) (int, []string) { return st.Level.Current, st.Level.Waiting }
