//go:build !old

package main

import (
	"net/http"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

const release = drill.Next

// routeRelease adds the routes that use names which the old release lacks.
func routeRelease(in *entity.Instance[kinds]) {
	route("/finalize", func(r *http.Request) (struct{}, error) {
		return struct{}{}, in.Finalize(r.Context())
	})
}

func levelOf(st sheaf.Status) int { return st.Level.Current }
