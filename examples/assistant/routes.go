package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
)

//go:embed page
var files embed.FS

func routes(_ context.Context, in *entity.Instance[kinds]) (http.Handler, error) {
	config := web.Config[entity.Event]{RequireKey: true}
	api := map[string]http.Handler{
		"GET /conversations":              web.Guard(web.Follow(in, topics, whole), own),
		"GET /conversations/{id}":         web.Guard(web.Follow(in, messages, whole), own),
		"POST /conversations/{id}/ask":    web.Guard(web.Tell[ask](in, config), own),
		"POST /conversations/{id}/stop":   web.Guard(web.Tell[stop](in, config), own),
		"POST /conversations/{id}/decide": web.Guard(web.Tell[decide](in, config), own),
	}
	mux := http.NewServeMux()
	for pattern, route := range api {
		mux.Handle(pattern, route)
	}
	mux.Handle("GET /openapi.json", web.OpenAPI(api, `{"info": {"title": "Assistant"}}`))
	mux.HandleFunc("GET /sheaf.js", web.Script)
	mux.HandleFunc("GET /{file...}", servePage)
	return mux, nil
}

func whole[V any](row entity.Item[entity.Seq, V]) entity.Item[entity.Seq, V] { return row }

const cookie = "assistant"

// servePage makes each browser a user, by giving it a secret. A real service has a sign-in instead.
func servePage(w http.ResponseWriter, r *http.Request) {
	if _, err := r.Cookie(cookie); err != nil {
		const year = 365 * 24 * 60 * 60
		http.SetCookie(w, &http.Cookie{Name: cookie, Value: rand.Text(), MaxAge: year, HttpOnly: true})
	}
	w.Header().Set("Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'")
	http.ServeFileFS(w, r, files, "page/"+cmp.Or(r.PathValue("file"), "index.html"))
}

// own confines a request to the entities of its user: "USER" and "USER/CONVERSATION".
func own(r *http.Request, id *string, _ any) (user string, _ error) {
	secret, err := r.Cookie(cookie)
	if err != nil {
		return "", web.Deny(http.StatusUnauthorized, "allow cookies, and load the page again")
	}
	user = fmt.Sprintf("%.16x", sha256.Sum256([]byte(secret.Value))) // ids show in logs
	if *id == "" {
		*id = user
	} else {
		*id = user + "/" + *id
	}
	return user, nil
}
