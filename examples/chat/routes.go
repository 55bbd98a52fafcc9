package main

import (
	"cmp"
	"embed"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

//go:embed page
var files embed.FS

// routes lets anybody read, and write under any name. A real service puts web.Guard around each route.
func routes(in *entity.Instance[kinds]) http.Handler {
	config := web.Config[entity.Event]{RequireKey: true}
	mux := http.NewServeMux()
	mux.Handle("POST /rooms/{id}/messages", web.Tell[post](in, config))
	mux.Handle("GET /rooms/{id}/live", web.Follow(in, messages, show))
	mux.HandleFunc("GET /rooms/{id}/messages", func(w http.ResponseWriter, r *http.Request) {
		page, err := history(r, in)
		if err != nil {
			config.WriteError(w, r, err)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(page) // the client has gone
	})
	mux.HandleFunc("GET /{file...}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "default-src 'self'")
		http.ServeFileFS(w, r, files, "page/"+cmp.Or(r.PathValue("file"), "index.html"))
	})
	return mux
}

// shown is a message as the browser gets it.
type shown struct {
	Number entity.Seq
	Cursor string
	Message
}

func show(m entity.Item[entity.Seq, Message]) shown { return shown{m.Key, m.Cursor, m.Value} }

const pageSize = 50

type historyPage struct {
	Messages []shown // the newest first
	More     bool    // there are earlier ones
}

// history returns the last messages of a room, or the last below the number in the parameter before.
func history(r *http.Request, in *entity.Instance[kinds]) (historyPage, error) {
	page := historyPage{Messages: []shown{}}
	span := entity.Span[entity.Seq]{Backward: true}
	if before := r.FormValue("before"); before != "" {
		n, err := strconv.ParseInt(before, 10, 64)
		if err != nil {
			return page, web.Deny(http.StatusBadRequest, "before must be the number of a message")
		}
		span.Before = new(entity.Seq(n))
	}
	for m, err := range entity.Read(r.Context(), in, messages, r.PathValue("id"), span) {
		if err != nil {
			return page, err
		}
		if len(page.Messages) == pageSize {
			page.More = true
			break
		}
		page.Messages = append(page.Messages, show(m))
	}
	return page, nil
}
